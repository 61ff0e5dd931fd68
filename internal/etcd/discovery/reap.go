package discovery

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/base/backoff"
)

const (
	// silence is how long a record may stay unchanged before Reap removes it. By then, two heartbeats are lost and the
	// third is late.
	silence = 8 * time.Second
	// missed is how long a record stays unchanged at least when its node has missed a heartbeat.
	missed = 4 * time.Second
	// punctual is how long a record stays unchanged at most while its heartbeats are on time.
	punctual = 3*time.Second - reapInterval/2
	// reapInterval is how often Reap checks the records.
	reapInterval = 500 * time.Millisecond
)

// Reap removes the records of silent nodes until ctx ends. Every controller runs it.
//
// Leases are too slow for this: a new etcd leader restarts them all, which can keep a dead node listed for over 12 s.
// Reap measures how long a record stays unchanged while etcd accepts writes. It does not compare clocks.
func Reap(ctx context.Context, cli *clientv3.Client, log *slog.Logger) error {
	r := reaper{etcd: cli, log: log}
	for range backoff.Ticks(ctx, reapInterval) {
		r.look(ctx, time.Now())
	}
	return context.Cause(ctx)
}

// reaper is what Reap remembers between two checks.
type reaper struct {
	etcd *clientv3.Client
	log  *slog.Logger
	silences
	last time.Time // time of the last check at which etcd accepted writes; zero if it has not since
	seen int64     // etcd's revision at the last check
}

// look removes the records that have been silent for too long.
func (r *reaper) look(ctx context.Context, now time.Time) {
	revisions, err := r.read(ctx)
	if err != nil {
		r.last = time.Time{}
		return
	}
	var answered time.Duration
	if !r.last.IsZero() {
		// Count two intervals at most. If this process itself was stopped, the nodes are not to blame.
		answered = min(now.Sub(r.last), 2*reapInterval)
	}
	if r.suspects(answered, revisions) && !writable(ctx, r.etcd) {
		r.last = time.Time{}
		return
	}
	r.last = now
	for _, name := range r.observe(answered, revisions) {
		removed, err := remove(ctx, r.etcd, name, revisions[name])
		switch {
		case err != nil:
			r.log.Warn("cannot remove the record of a silent node, retrying", "node", name, "error", err)
		case removed:
			r.log.Warn("removed the record of a silent node", "node", name, "silent", silence)
		}
	}
}

// read returns the revisions of the records. While no heartbeat is late, one member's answer will do, which spares the
// members a round of messages. Only a quorum's answer lets a node become late.
func (r *reaper) read(ctx context.Context) (revisions map[string]int64, err error) {
	before := r.seen
	if !r.last.IsZero() && !r.anyLate() {
		revisions, r.seen, err = listRevisions(clientv3.WithRequireLeader(ctx), r.etcd, NodesPrefix, clientv3.WithSerializable())
		if err != nil || r.seen >= before { // an older record would look like a heartbeat
			return revisions, err
		}
	}
	revisions, r.seen, err = listRevisions(ctx, r.etcd, NodesPrefix)
	return revisions, err
}

// writable reports whether etcd accepts writes. To list alarms, the members have to agree as for a write. So this also
// fails if only reads still work. An alarm means that etcd rejects writes, because its database is full or damaged.
func writable(ctx context.Context, cli *clientv3.Client) bool {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	resp, err := cli.AlarmList(ctx)
	return err == nil && len(resp.Alarms) == 0
}

// remove deletes a node's record unless it has been written since revision.
func remove(ctx context.Context, cli *clientv3.Client, name string, revision int64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, callTimeout)
	defer cancel()
	key := NodeKey(name)
	resp, err := cli.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
		Then(clientv3.OpDelete(key)).
		Commit()
	if err != nil {
		return false, err
	}
	return resp.Succeeded, nil
}

// silences tracks how long each record has not changed.
type silences struct {
	revisions map[string]int64
	still     map[string]time.Duration
}

// anyLate reports whether a heartbeat is overdue.
func (s *silences) anyLate() bool {
	for _, still := range s.still {
		if still > punctual {
			return true
		}
	}
	return false
}

// suspects reports whether a node has missed a heartbeat once answered is added. Only then does it matter whether the
// node could have written.
func (s *silences) suspects(answered time.Duration, revisions map[string]int64) bool {
	for name, revision := range revisions {
		if s.revisions[name] == revision && s.still[name]+answered >= missed {
			return true
		}
	}
	return false
}

// observe records the revisions of all records, and how long etcd has responded since the last call. It returns the
// names of the nodes that have been silent for too long, sorted.
func (s *silences) observe(answered time.Duration, revisions map[string]int64) []string {
	still := make(map[string]time.Duration, len(revisions))
	var silent []string
	for name, revision := range revisions {
		if s.revisions[name] == revision {
			still[name] = s.still[name] + answered
		}
		if still[name] >= silence {
			silent = append(silent, name)
		}
	}
	s.revisions, s.still = maps.Clone(revisions), still
	slices.Sort(silent)
	return silent
}
