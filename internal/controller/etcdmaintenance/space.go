// Package etcdmaintenance keeps etcd working: it frees space, revokes unused leases, chooses its leader, and removes the members of
// deleted nodes.
package etcdmaintenance

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"

	"devctl/internal/controller/periodic"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
)

const (
	upkeepLook = 5 * time.Second // between two checks of etcd's databases
	// upkeepSteps is the maximum number of steps after one check. Members must have time to respond in between.
	upkeepSteps = 10
	// upkeepTimeout is the time limit for compacting or defragmenting one database.
	upkeepTimeout = 2 * time.Minute
	// historyShare decides when a database is compacted early: when it uses more than 1/historyShare of its quota.
	historyShare = 4
	// freeShare decides when a database file is defragmented: when more than 1/freeShare of its quota is free inside the
	// file.
	freeShare = 32
	// leasesKept is how many leases may exist before unused ones are revoked. A node has one.
	leasesKept = 1000
)

// KeepSpace keeps space free in etcd's database, and its leader away from primaries. Every controller runs it, but only the one on the
// machine of etcd's leader does the work. An election among controllers would need a write, which a full database
// rejects.
func KeepSpace(db *store.Store) periodic.Job {
	var unused map[clientv3.LeaseID]bool
	check := func(ctx context.Context) error {
		leads, err := makeRoom(ctx, db)
		if !leads || err != nil {
			return err
		}
		unused, err = revokeUnused(ctx, db, unused)
		return errors.Join(err, avoidPrimaries(ctx, db))
	}
	return periodic.Job{Goal: "look after etcd", Interval: upkeepLook, Check: check}
}

// makeRoom compacts and defragments until every database has free space. Then it clears the alarm that etcd raised when
// a database was full. It reports whether this machine's member leads. If not, it does nothing.
func makeRoom(ctx context.Context, db *store.Store) (leads bool, err error) {
	compacted := false
	for range upkeepSteps {
		members, err := db.Members(ctx)
		if err != nil {
			return false, err
		}
		if !slices.ContainsFunc(members, func(m store.Member) bool { return m.Leader && m.Name == db.Self.Name }) {
			return false, nil
		}

		full := slices.ContainsFunc(members, func(m store.Member) bool { return m.Full })
		if !compacted && (full || slices.ContainsFunc(members, func(m store.Member) bool { return m.Used > m.Quota/historyShare })) {
			if err := compact(ctx, db); err != nil {
				return true, err
			}
			compacted = true
			continue
		}

		m, found := fragmented(members, len(db.Mains))
		switch {
		case found && m.Leader && len(members) > 1:
			// The controller on the next leader's machine continues with this member.
			return true, handOver(ctx, db, m, members)
		case found:
			if err := defragment(ctx, db, m); err != nil {
				return true, err
			}
		case full && !slices.ContainsFunc(members, func(m store.Member) bool { return m.Answers && m.Size >= m.Quota }):
			return true, disarm(ctx, db)
		default:
			return true, nil
		}
	}
	return true, nil
}

// fragmented returns the member to defragment next, the leader last. A member does not respond meanwhile. So fragmented
// returns none while another member is missing, unless a database is full: then etcd rejects all writes anyway.
func fragmented(members []store.Member, mains int) (store.Member, bool) {
	full := slices.ContainsFunc(members, func(m store.Member) bool { return m.Full })
	replacing := len(members)%2 == 0 && len(members) != mains // few stacks have an even number of main nodes
	missing := replacing ||
		slices.ContainsFunc(members, func(m store.Member) bool { return !m.Answers || m.Learner })
	if missing && !full {
		return store.Member{}, false
	}
	var next store.Member
	for _, m := range members {
		if m.Size-m.Used > m.Quota/freeShare && (next.ID == 0 || next.Leader) {
			next = m
		}
	}
	return next, next.ID != 0
}

// compact removes all old versions of keys.
func compact(ctx context.Context, db *store.Store) error {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	now, err := db.Etcd.Get(ctx, discovery.DeploymentKey, clientv3.WithCountOnly())
	if err != nil {
		return fmt.Errorf("compact etcd's database: %w", err)
	}
	if _, err := db.Etcd.Compact(ctx, now.Header.Revision, clientv3.WithCompactPhysical()); err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return fmt.Errorf("compact etcd's database: %w", err)
	}
	db.Log.Info("compacted etcd's database", "revision", now.Header.Revision)
	return nil
}

func defragment(ctx context.Context, db *store.Store, m store.Member) error {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	if _, err := db.Etcd.Defragment(ctx, m.URL); err != nil {
		return fmt.Errorf("defragment the database of etcd member %s: %w", m.Name, err)
	}
	db.Log.Info("defragmented etcd's database", "member", m.Name, "bytes", m.Size, "used", m.Used)
	return nil
}

// handOver makes another voter etcd's leader.
func handOver(ctx context.Context, db *store.Store, leader store.Member, members []store.Member) error {
	i := slices.IndexFunc(members, func(m store.Member) bool { return m.Answers && !m.Learner && !m.Leader })
	if i < 0 {
		return errors.New("no other etcd member can lead while this one is defragmented")
	}
	if err := moveLeader(ctx, db, leader, members[i]); err != nil {
		return err
	}
	db.Log.Info("another etcd member leads while this one is defragmented", "member", members[i].Name)
	return nil
}

// disarm clears the alarm of a full database. It keeps the alarm of a damaged database, which needs a restore.
func disarm(ctx context.Context, db *store.Store) error {
	ctx, cancel := context.WithTimeout(ctx, store.Timeout)
	defer cancel()
	list, err := db.Etcd.AlarmList(ctx)
	if err != nil {
		return fmt.Errorf("list etcd's alarms: %w", err)
	}
	for _, a := range list.Alarms {
		if a.Alarm != pb.AlarmType_NOSPACE {
			continue
		}
		if _, err := db.Etcd.AlarmDisarm(ctx, (*clientv3.AlarmMember)(a)); err != nil {
			return fmt.Errorf("clear etcd's alarm: %w", err)
		}
	}
	db.Log.Info("etcd's database has free space again")
	return nil
}

// revokeUnused revokes leases without a key if there are too many leases. A node can grant itself any number of them,
// for any time. Leases that are not in before may be new, so they stay. It returns the leases that are unused now.
func revokeUnused(ctx context.Context, db *store.Store, before map[clientv3.LeaseID]bool) (map[clientv3.LeaseID]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()

	leases, err := db.Etcd.Leases(ctx)
	if err != nil {
		return nil, fmt.Errorf("list etcd's leases: %w", err)
	}
	if len(leases.Leases) <= leasesKept {
		return nil, nil
	}

	keys, err := db.Etcd.Get(ctx, "", clientv3.WithPrefix()) // with keys only, etcd would leave out the leases
	if err != nil {
		return nil, fmt.Errorf("list the keys of etcd's leases: %w", err)
	}
	unused := make(map[clientv3.LeaseID]bool, len(leases.Leases))
	for _, l := range leases.Leases {
		unused[l.ID] = true
	}
	for _, kv := range keys.Kvs {
		delete(unused, clientv3.LeaseID(kv.Lease))
	}

	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(64)
	revoked := 0
	for id := range unused {
		if !before[id] {
			continue
		}
		delete(unused, id)
		revoked++
		g.Go(func() error {
			_, err := db.Etcd.Revoke(ctx, id)
			if errors.Is(err, rpctypes.ErrLeaseNotFound) {
				return nil
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return unused, fmt.Errorf("revoke unused leases: %w", err)
	}

	if revoked > 0 {
		db.Log.Warn("revoked leases without keys", "leases", revoked)
	}
	return unused, nil
}
