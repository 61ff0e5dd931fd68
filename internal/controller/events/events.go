// Package events turns changes of the state into events, stores each once, and streams them to users.
package events

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/controller/server"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds/kind"
)

// API streams the events.
type API struct{ server.Backend }

// Routes returns its part of the controllers' API.
func (h API) Routes() []kind.Route {
	return []kind.Route{{Method: http.MethodGet, Path: api.PathEvents, Role: api.Viewer, Handle: h.getEvents}}
}

const (
	eventsKept = 500
	eventBatch = 100 // events and parts of told in one transaction
)

// eventKey returns the key of an event. The keys sort like the sequence numbers.
func eventKey(seq int64) string { return fmt.Sprintf("%s%016d", discovery.EventsPrefix, seq) }

// Teller writes the events of one term.
type Teller struct {
	*store.Term
	beats map[string]time.Time // the last heartbeat of every node seen
}

// Tell writes new events for users: what was just done, and what has changed since the last time.
func (t *Teller) Tell(ctx context.Context, cluster state.State, health api.Status, done []api.Event) error {
	now := cluster.Now(t.Self.Name, time.Now())
	seen, after := Narrate(cluster, health, t.beats, now)
	seen = append(seen, OfConditions(health.Conditions, cluster.Told.Lines, after.Lines)...)
	if t.beats == nil {
		t.beats = map[string]time.Time{}
	}

	for _, node := range cluster.Nodes {
		t.beats[node.Name] = node.LastHeartbeat
	}

	events, forget := recorded(cluster)
	events = slices.Concat(events, done, seen)
	parts := partWrites(cluster.ToldParts, after.Units)
	if len(events)+len(parts) == 0 && reflect.DeepEqual(withoutUnits(after), withoutUnits(cluster.Told)) {
		return nil
	}

	for {
		batch := events[:min(len(events), eventBatch)]
		writes := slices.Clone(parts[:min(len(parts), eventBatch-len(batch))])
		events = events[len(batch):]
		parts = parts[len(writes):]

		for _, event := range batch {
			after.Seq++
			event.Seq = after.Seq
			event.Time = now
			writes = append(writes, clientv3.OpPut(eventKey(event.Seq), state.Encode(event)))
		}

		// Until the last batch, store only the number. After a crash, the missing events are then written again.
		key := discovery.ToldSeqKey
		var value any = after.Seq
		complete := len(events)+len(parts) == 0
		if complete {
			key = discovery.ToldKey
			value = withoutUnits(after)
			writes = append(writes, forget...)
		}
		text, err := json.Marshal(value)
		if err != nil {
			return fmt.Errorf("encode the last reported state: %w", err)
		}
		writes = append(writes, clientv3.OpPut(key, string(text)))

		if last := after.Seq - eventsKept; last > 0 && len(batch) > 0 {
			writes = append(writes, clientv3.OpDelete(eventKey(0), clientv3.WithRange(eventKey(last+1))))
		}
		if err := t.Write(ctx, writes...); err != nil {
			return fmt.Errorf("write events: %w", err)
		}
		if complete {
			return nil
		}
	}
}

// withoutUnits returns t as it is in ToldKey.
func withoutUnits(t state.Told) state.Told {
	if len(t.Nodes) == 0 {
		t.Nodes = nil
	}
	t.Units = nil
	return t
}

// getEvents streams events as lines of JSON: those after ?after=N, then new ones as they come. An empty line means that
// the server is alive.
func (h API) getEvents(w http.ResponseWriter, r *http.Request) error {
	after := int64(0)
	if text := r.URL.Query().Get("after"); text != "" {
		var err error
		if after, err = strconv.ParseInt(text, 10, 64); err != nil || after < 0 {
			return &api.Error{Status: http.StatusBadRequest, Message: fmt.Sprintf("after=%q is not a sequence number", text),
				Hint: "Use the seq of the last event that you received, or 0."}
		}
	}
	// Without a leader the watch must end, so that the client switches to another main node.
	ctx := clientv3.WithRequireLeader(r.Context())
	end := clientv3.GetPrefixRangeEnd(discovery.EventsPrefix)
	list, err := h.Get(ctx, eventKey(after+1), clientv3.WithRange(end))
	if err != nil {
		return h.Unavailable(ctx, err)
	}
	news := h.Etcd.Watch(ctx, eventKey(after+1), clientv3.WithRange(end), clientv3.WithRev(list.Header.Revision+1))

	send := func(line []byte) { // at once, until a write fails
		if err == nil {
			_, err = fmt.Fprintf(httpbody.Writer(w), "%s\n", line)
			err = cmp.Or(err, http.NewResponseController(w).Flush())
		}
	}
	w.Header().Set("Content-Type", "application/jsonl")
	for _, kv := range list.Kvs {
		send(kv.Value)
	}
	send(nil)
	beat := time.Tick(api.EventHeartbeat)
	for err == nil {
		select {
		case <-ctx.Done():
			return nil
		case <-beat:
			send(nil)
		case resp, ok := <-news:
			if !ok || resp.Err() != nil {
				return nil // the client reconnects, here or elsewhere, with its last number
			}
			for _, e := range resp.Events {
				if e.Type == mvccpb.PUT {
					send(e.Kv.Value)
				}
			}
		}
	}
	return nil // the client is gone
}

// recorded returns the events about changes by users, and what forgets these changes.
func recorded(s state.State) (events []api.Event, forget []clientv3.Op) {
	for _, kv := range s.Changes {
		events = append(events, api.Event{Level: kind.Info, Message: string(kv.Value)})
	}
	if len(events) > 0 {
		last := string(s.Changes[len(s.Changes)-1].Key)
		forget = append(forget, clientv3.OpDelete(discovery.ChangesPrefix, clientv3.WithRange(last+"\x00")))
	}
	return events, forget
}

// partWrites returns the writes after which the parts contain these units.
func partWrites(before state.ToldParts, units map[string]state.ToldUnit) (out []clientv3.Op) {
	after := store.PartsOf(units)
	for key, part := range after {
		if !maps.Equal(part, before[key]) {
			out = append(out, clientv3.OpPut(key, state.Encode(part)))
		}
	}
	for key := range before {
		if after[key] == nil {
			out = append(out, clientv3.OpDelete(key))
		}
	}
	return out
}
