package controller

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strconv"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/etcd/discovery"
)

const (
	eventsKept = 500
	eventBatch = 100 // events and parts of told in one transaction
)

// eventKey returns the key of an event. The keys sort like the sequence numbers.
func eventKey(seq int64) string { return fmt.Sprintf("%s%016d", discovery.EventsPrefix, seq) }

// tell writes new events for users: what was just done, and what has changed since the last time.
func (l *leader) tell(ctx context.Context, s state, st api.Status, done []api.Event) error {
	now := s.now(l.self.Name, time.Now())
	seen, after := narrate(s, st, l.beats, now)
	for _, r := range s.nodes {
		l.beats[r.Name] = r.LastHeartbeat
	}
	events, forget := s.recorded()
	events = slices.Concat(events, done, seen)
	parts := s.toldParts.writes(after.Units)
	if len(events)+len(parts) == 0 && reflect.DeepEqual(after.normal(), s.told.normal()) {
		return nil
	}
	for {
		some := events[:min(len(events), eventBatch)]
		writes := slices.Clone(parts[:min(len(parts), eventBatch-len(some))])
		events, parts = events[len(some):], parts[len(writes):]
		for _, e := range some {
			after.Seq++
			e.Seq, e.Time = after.Seq, now
			text, err := json.Marshal(e)
			if err != nil {
				return fmt.Errorf("encode event: %w", err)
			}
			writes = append(writes, clientv3.OpPut(eventKey(e.Seq), string(text)))
		}
		// Until the last batch, store only the number. After a crash, the missing events are then written again.
		key, value, complete := discovery.ToldSeqKey, any(after.Seq), len(events)+len(parts) == 0
		if complete {
			key, value, writes = discovery.ToldKey, after.normal(), append(writes, forget...)
		}
		text, err := json.Marshal(value)
		if err != nil {
			return fmt.Errorf("encode the last reported state: %w", err)
		}
		writes = append(writes, clientv3.OpPut(key, string(text)))
		if last := after.Seq - eventsKept; last > 0 && len(some) > 0 {
			writes = append(writes, clientv3.OpDelete(eventKey(0), clientv3.WithRange(eventKey(last+1))))
		}
		if err := l.write(ctx, writes...); err != nil {
			return fmt.Errorf("write events: %w", err)
		}
		if complete {
			return nil
		}
	}
}

// normal returns t as it is in ToldKey.
func (t told) normal() told {
	if len(t.Nodes) == 0 {
		t.Nodes = nil
	}
	t.Units = nil
	return t
}

// getEvents streams events as lines of JSON: those after ?after=N, then new ones as they come. An empty line means that
// the server is alive.
func (c *controller) getEvents(w http.ResponseWriter, r *http.Request) error {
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
	listCtx, cancel := context.WithTimeout(ctx, etcdTimeout)
	list, err := c.etcd.Get(listCtx, eventKey(after+1), clientv3.WithRange(end))
	cancel()
	if err != nil {
		return c.unavailable(ctx, err)
	}
	news := c.etcd.Watch(ctx, eventKey(after+1), clientv3.WithRange(end), clientv3.WithRev(list.Header.Revision+1))

	stream := &lineWriter{w: w, control: http.NewResponseController(w)}
	w.Header().Set("Content-Type", "application/jsonl")
	for _, kv := range list.Kvs {
		stream.line(kv)
	}
	stream.line(nil)
	beat := time.NewTicker(api.EventHeartbeat)
	defer beat.Stop()
	for stream.err == nil {
		select {
		case <-ctx.Done():
			return nil
		case <-beat.C:
			stream.line(nil)
		case resp, ok := <-news:
			if !ok || resp.Err() != nil {
				return nil // the client reconnects, here or elsewhere, with its last number
			}
			for _, e := range resp.Events {
				if e.Type == mvccpb.PUT {
					stream.line(e.Kv)
				}
			}
		}
	}
	return nil // the client is gone
}

// lineWriter sends every line at once, until a write fails.
type lineWriter struct {
	w       http.ResponseWriter
	control *http.ResponseController
	err     error
}

// line writes a stored event, or an empty line if kv is nil.
func (l *lineWriter) line(kv *mvccpb.KeyValue) {
	if l.err != nil {
		return
	}
	text := []byte("\n")
	if kv != nil {
		text = append(kv.Value[:len(kv.Value):len(kv.Value)], '\n')
	}
	if l.err = l.control.SetWriteDeadline(time.Now().Add(httpbody.WriteTimeout)); l.err != nil {
		return
	}
	if _, l.err = l.w.Write(text); l.err == nil {
		l.err = l.control.Flush()
	}
}
