package controller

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

	"devctl/internal/base/backoff"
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

// keepEtcd keeps space free in etcd's database until ctx ends. Every controller runs it, but only the one on the
// machine of etcd's leader does the work. An election among controllers would need a write, which a full database
// rejects.
func (c *controller) keepEtcd(ctx context.Context) error {
	var unused map[clientv3.LeaseID]bool
	var failure string // the last error, so that a lasting one is logged once
	for range backoff.Ticks(ctx, upkeepLook) {
		leads, err := c.makeRoom(ctx)
		if leads && err == nil {
			unused, err = c.revokeUnused(ctx, unused)
		}
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case err == nil:
			failure = ""
		case err.Error() != failure:
			failure = err.Error()
			c.log.Warn("cannot free space in etcd's database, retrying", "error", err)
		}
	}
	return context.Cause(ctx)
}

// makeRoom compacts and defragments until every database has free space. Then it clears the alarm that etcd raised when
// a database was full. It reports whether this machine's member leads. If not, it does nothing.
func (c *controller) makeRoom(ctx context.Context) (leads bool, err error) {
	compacted := false
	for range upkeepSteps {
		members, err := c.members(ctx)
		if err != nil {
			return false, err
		}
		if !slices.ContainsFunc(members, func(m member) bool { return m.leader && m.name == c.self.Name }) {
			return false, nil
		}
		full := slices.ContainsFunc(members, func(m member) bool { return m.full })
		if !compacted && (full || slices.ContainsFunc(members, func(m member) bool { return m.used > m.quota/historyShare })) {
			if err := c.compact(ctx); err != nil {
				return true, err
			}
			compacted = true
			continue
		}
		m, found := fragmented(members)
		switch {
		case found && m.leader && len(members) > 1:
			// The controller on the next leader's machine continues with this member.
			return true, c.handOver(ctx, m, members)
		case found:
			if err := c.defragment(ctx, m); err != nil {
				return true, err
			}
		case full && !slices.ContainsFunc(members, func(m member) bool { return m.answers && m.size >= m.quota }):
			return true, c.disarm(ctx)
		default:
			return true, nil
		}
	}
	return true, nil
}

// fragmented returns the member to defragment next, the leader last. A member does not respond meanwhile. So fragmented
// returns none while another member is missing, unless a database is full: then etcd rejects all writes anyway.
func fragmented(members []member) (member, bool) {
	full := slices.ContainsFunc(members, func(m member) bool { return m.full })
	missing := len(members)%2 == 0 || // the number of main nodes is odd, so one is being replaced
		slices.ContainsFunc(members, func(m member) bool { return !m.answers || m.learner })
	if missing && !full {
		return member{}, false
	}
	var next member
	for _, m := range members {
		if m.size-m.used > m.quota/freeShare && (next.id == 0 || next.leader) {
			next = m
		}
	}
	return next, next.id != 0
}

// compact removes all old versions of keys.
func (c *controller) compact(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	now, err := c.etcd.Get(ctx, discovery.DeploymentKey, clientv3.WithCountOnly())
	if err != nil {
		return fmt.Errorf("compact etcd's database: %w", err)
	}
	if _, err := c.etcd.Compact(ctx, now.Header.Revision, clientv3.WithCompactPhysical()); err != nil && !errors.Is(err, rpctypes.ErrCompacted) {
		return fmt.Errorf("compact etcd's database: %w", err)
	}
	c.log.Info("compacted etcd's database", "revision", now.Header.Revision)
	return nil
}

func (c *controller) defragment(ctx context.Context, m member) error {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	if _, err := c.etcd.Defragment(ctx, m.url); err != nil {
		return fmt.Errorf("defragment the database of etcd member %s: %w", m.name, err)
	}
	c.log.Info("defragmented etcd's database", "member", m.name, "bytes", m.size, "used", m.used)
	return nil
}

// handOver makes another voter etcd's leader.
func (c *controller) handOver(ctx context.Context, leader member, members []member) error {
	i := slices.IndexFunc(members, func(m member) bool { return m.answers && !m.learner && !m.leader })
	if i < 0 {
		return errors.New("no other etcd member can lead while this one is defragmented")
	}
	direct, err := discovery.Dial([]string{leader.url}, c.clientTLS) // only the leader accepts this request
	if err != nil {
		return err
	}
	defer func() { _ = direct.Close() }()
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	if _, err := direct.MoveLeader(ctx, members[i].id); err != nil {
		return fmt.Errorf("make etcd member %s the leader: %w", members[i].name, err)
	}
	c.log.Info("another etcd member leads while this one is defragmented", "member", members[i].name)
	return nil
}

// disarm clears the alarm of a full database. It keeps the alarm of a damaged database, which needs a restore.
func (c *controller) disarm(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, etcdTimeout)
	defer cancel()
	list, err := c.etcd.AlarmList(ctx)
	if err != nil {
		return fmt.Errorf("list etcd's alarms: %w", err)
	}
	for _, a := range list.Alarms {
		if a.Alarm != pb.AlarmType_NOSPACE {
			continue
		}
		if _, err := c.etcd.AlarmDisarm(ctx, (*clientv3.AlarmMember)(a)); err != nil {
			return fmt.Errorf("clear etcd's alarm: %w", err)
		}
	}
	c.log.Info("etcd's database has free space again")
	return nil
}

// revokeUnused revokes leases without a key if there are too many leases. A node can grant itself any number of them,
// for any time. Leases that are not in before may be new, so they stay. It returns the leases that are unused now.
func (c *controller) revokeUnused(ctx context.Context, before map[clientv3.LeaseID]bool) (map[clientv3.LeaseID]bool, error) {
	ctx, cancel := context.WithTimeout(ctx, upkeepTimeout)
	defer cancel()
	leases, err := c.etcd.Leases(ctx)
	if err != nil {
		return nil, fmt.Errorf("list etcd's leases: %w", err)
	}
	if len(leases.Leases) <= leasesKept {
		return nil, nil
	}
	keys, err := c.etcd.Get(ctx, "", clientv3.WithPrefix()) // with keys only, etcd would leave out the leases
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
			_, err := c.etcd.Revoke(ctx, id)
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
		c.log.Warn("revoked leases without keys", "leases", revoked)
	}
	return unused, nil
}
