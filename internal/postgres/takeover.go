package postgres

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/etcd/leased"
)

// Patroni renews its lease each second.
const (
	// suspectAfter is the silence after which the replicas are asked about their primary.
	suspectAfter = 2 * time.Second
	// lostAfter is the least silence of a primary that loses its role.
	lostAfter = 3 * time.Second
)

// takeoverPause is the time between two steps while a primary is silent.
const takeoverPause = 250 * time.Millisecond

// fencedReport replaces the report of a lost primary. It has no address, so the Patronis disconnect their replicas.
const fencedReport = `{"state": "stopped", "timeline": %d, "fenced": true}`

// provenPatroni starts the versions of Patroni whose behaviour the proof of Takeover has been checked against.
const provenPatroni = "4.0."

// Takeover gives the lock of a lost primary to a replica before its lease ends. All its state is in etcd, so several
// controllers can run it at once. docs/dev/decisions/postgres.md shows why it loses no commit.
type Takeover struct {
	Admin
	Etcd leased.Keys
	Log  *slog.Logger
}

// Step does what is due, and returns the time until the next step.
func (t Takeover) Step(ctx context.Context) (time.Duration, error) {
	lock, err := t.Etcd.Peek(ctx, Keys(t.Server)+leaderKey)
	if err != nil {
		return takeoverPause, err
	}
	silence, err := t.Etcd.Silence(ctx, lock)
	if err != nil {
		return takeoverPause, err
	}
	if silence < suspectAfter {
		return suspectAfter - silence, nil
	}
	entries, err := t.Etcd.List(ctx, Keys(t.Server))
	if err != nil {
		return takeoverPause, err
	}
	values := map[string][]byte{}
	for name, e := range entries {
		values[name] = e.Value
	}
	c := ReadCluster(values)
	switch {
	case !c.allowsTakeover(t.Server):
		return time.Second, nil
	case c.members[c.leader].Fenced:
		return takeoverPause, t.handOver(ctx, c, entries)
	}
	return t.fence(ctx, c, entries)
}

// allowsTakeover reports whether the primary cannot confirm a commit without the voters, and whether their positions
// can be compared.
func (c Cluster) allowsTakeover(s api.PostgresServer) bool {
	primary := c.members[c.leader]
	runs := primary.Role == "primary" && primary.State == "running" && primary.proven()
	leads := (runs || primary.Fenced) && primary.Timeline > 0
	waits := !s.Async && c.Settings.Synchronous == "quorum" && len(c.voters) > 0
	noOthers := len(c.members) == len(s.Copies) && len(c.voters) == len(s.Copies)-1
	for _, one := range s.Copies {
		name := member(one.Number)
		own := c.members[name]
		follows := own.Role == "replica" && own.State == "running" && own.Timeline == primary.Timeline
		votes := follows && own.proven() && slices.Contains(c.voters, name)
		if name != c.leader && !votes {
			return false
		}
	}
	return leads && waits && noOthers
}

func (r report) proven() bool { return strings.HasPrefix(r.Version, provenPatroni) }

// fence disconnects the replicas from a primary that none of them reaches. A primary that returns undoes this.
func (t Takeover) fence(ctx context.Context, c Cluster, entries map[string]leased.Entry) (time.Duration, error) {
	lost, err := askVoters(ctx, t.Admin, c, func(s Session, ctx context.Context) (bool, error) {
		return s.hasLost(ctx, c.members[c.leader])
	})
	if err != nil || slices.Contains(lost, false) {
		return time.Second, err // the machines may be busy
	}
	own := entries[membersKey+c.leader]
	own.Value = fmt.Appendf(nil, fencedReport, c.members[c.leader].Timeline)
	done, err := t.write(ctx, c, entries, own)
	if done {
		t.Log.Warn("a PostgreSQL primary is silent, disconnecting its replicas", "server", t.Server.Name)
	}
	return takeoverPause, err
}

// handOver gives the lock to the replica with the most WAL, once all are disconnected.
func (t Takeover) handOver(ctx context.Context, c Cluster, entries map[string]leased.Entry) error {
	positions, err := askVoters(ctx, t.Admin, c, Session.finalPosition)
	if err != nil {
		return err
	}
	next, found := successor(c.voters, positions)
	if !found {
		return nil
	}
	lock := entries[leaderKey]
	lock.Value, lock.Lease = []byte(next), entries[membersKey+next].Lease
	// The new revision of syncKey keeps the old primary from storing that it continues alone. It sees the lock first.
	done, err := t.write(ctx, c, entries, lock, entries[syncKey])
	if done {
		t.Log.Warn("a replica takes over from a lost PostgreSQL primary", "server", t.Server.Name, "member", next)
	}
	return err
}

// successor returns the voter that has all confirmed commits. There is none while a position is not final.
func successor(voters []string, positions []int64) (name string, found bool) {
	if slices.Contains(positions, notFinal) {
		return "", false
	}
	return voters[slices.Index(positions, slices.Max(positions))], true
}

// write stores changes if the primary is still silent, and the keys behind the decision are as they were read.
func (t Takeover) write(
	ctx context.Context, c Cluster, read map[string]leased.Entry, changes ...leased.Entry,
) (bool, error) {
	silence, err := t.Etcd.Silence(ctx, read[leaderKey])
	if err != nil || silence < lostAfter {
		return false, err
	}
	unchanged := []leased.Entry{read[leaderKey], read[syncKey], read[SettingsKey], read[membersKey+c.leader]}
	return t.Etcd.Write(ctx, unchanged, changes...)
}
