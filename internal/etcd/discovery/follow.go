package discovery

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/backoff"
)

// pause is the minimum time between two calls of changed. A node that writes fast must not keep its followers busy.
const pause = 50 * time.Millisecond

// resync is how often Follow lists the keys again in addition to the watch. A watch on a member that hangs is silent.
const resync = 15 * time.Second

// Follow calls changed with everything under prefix: at the start, after changes, and every 15 s. It only returns when
// ctx ends. While etcd does not respond, it does not call changed, and the last values stay valid.
//
// Every call gets its own map. Calls do not overlap.
func Follow(ctx context.Context, cli *clientv3.Client, prefix string, log *slog.Logger, changed func(Snapshot)) error {
	var retry backoff.Backoff
	var failing bool
	var known Snapshot
	for {
		err := follow(ctx, cli, prefix, &known, func(s Snapshot) {
			if failing {
				log.Info("etcd watch works again", "prefix", prefix)
			}
			failing = false
			retry.Reset()
			changed(s)
		})
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err == nil {
			continue
		}
		known = Snapshot{}
		if !refusedByLearner(err) {
			failing = true
			log.Warn("etcd watch failed, keeping the last state", "prefix", prefix, "error", err)
		}
		if err := retry.Wait(ctx); err != nil {
			return err
		}
	}
}

// FollowRevoked calls revoked whenever the certificates of a node were revoked, until ctx ends. It also calls it at the start, if that
// has ever happened.
func FollowRevoked(ctx context.Context, cli *clientv3.Client, log *slog.Logger, revoked func()) error {
	last := ""
	return Follow(ctx, cli, RevokedKey, log, func(s Snapshot) {
		if now := string(s.Values[""]); now != last {
			last = now
			revoked()
		}
	})
}

// FollowNodes is like Follow, for node records, sorted by name. changed must not modify them.
func FollowNodes(ctx context.Context, cli *clientv3.Client, log *slog.Logger, changed func([]api.NodeRecord)) error {
	var texts map[string][]byte
	var last []api.NodeRecord // of these texts; each heartbeat only changes one of them
	return Follow(ctx, cli, NodesPrefix, log, func(s Snapshot) {
		others := maps.Clone(s.Values)
		maps.DeleteFunc(others, func(name string, text []byte) bool { return bytes.Equal(text, texts[name]) })
		records := ParseNodes(others)
		for _, r := range last {
			if bytes.Equal(s.Values[r.Name], texts[r.Name]) {
				records = append(records, r)
			}
		}
		slices.SortFunc(records, func(a, b api.NodeRecord) int { return strings.Compare(a.Name, b.Name) })
		texts, last = s.Values, records
		changed(records)
	})
}

// relist is like List. It reads no values if the known ones are current.
func relist(ctx context.Context, cli *clientv3.Client, prefix string, known Snapshot) (Snapshot, error) {
	if len(known.Values) == 0 {
		return List(ctx, cli, prefix)
	}
	revisions, now, err := listRevisions(ctx, cli, prefix)
	if err != nil {
		return Snapshot{}, err
	}
	if !maps.Equal(revisions, known.revisions) {
		return List(ctx, cli, prefix)
	}
	known.Revision = now
	return known, nil
}

// follow brings snap up to date and watches from there on, until it is time to list again.
func follow(ctx context.Context, cli *clientv3.Client, prefix string, snap *Snapshot, changed func(Snapshot)) (err error) {
	*snap, err = relist(ctx, cli, prefix, *snap)
	if err != nil {
		return err
	}
	// The watch starts at the revision after the list, so no change is lost. RequireLeader ends the watch when its member
	// has lost the others.
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), resync)
	defer cancel()
	events := cli.Watch(ctx, prefix, clientv3.WithPrefix(), clientv3.WithRev(snap.Revision+1))
	var told time.Time
	var due <-chan time.Time // when the next call is due; nil while nothing has changed
	tell := func() {
		told, due = time.Now(), nil
		changed(Snapshot{Revision: snap.Revision, Written: snap.Written, Values: maps.Clone(snap.Values)})
	}
	tell()
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-due:
			tell()
		case resp, ok := <-events:
			if !ok {
				if ctx.Err() != nil {
					return nil
				}
				return fmt.Errorf("watch %s: %w", prefix, errors.New("the stream ended"))
			}
			if err := resp.Err(); err != nil {
				return fmt.Errorf("watch %s: %w", prefix, err)
			}
			if len(resp.Events) == 0 {
				continue
			}
			for _, e := range resp.Events {
				name := string(e.Kv.Key[len(prefix):])
				if e.Type == mvccpb.DELETE {
					delete(snap.Values, name)
					delete(snap.revisions, name)
				} else {
					snap.Values[name], snap.Written = e.Kv.Value, e.Kv.ModRevision
					snap.revisions[name] = e.Kv.ModRevision
				}
			}
			snap.Revision = resp.Events[len(resp.Events)-1].Kv.ModRevision // more events may be on their way
			if due == nil {
				due = time.After(pause - time.Since(told))
			}
		}
	}
}
