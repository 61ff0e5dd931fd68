package etcdmember

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/base/backoff"
)

const (
	// learnerInterval is how often a member that starts, or a learner, asks to become a voter. etcd rejects this until the
	// learner has caught up.
	learnerInterval = time.Second
	// voterInterval is how often a voter checks whether it has become a learner. etcd can restart with an empty disk while
	// this process keeps running.
	voterInterval = 30 * time.Second
)

// Promote makes this machine's member a voter whenever it is a learner, until ctx ends. A learner cannot promote
// itself, so Promote asks the other members. It also tells the cluster if the member has a new address.
func Promote(ctx context.Context, c Config) error {
	self, others, err := c.self()
	if err != nil {
		return err
	}
	var announcing sync.WaitGroup
	defer announcing.Wait()
	announcing.Go(func() { c.announce(ctx, self) })
	if len(others) == 0 { // the only member is a voter
		<-ctx.Done()
		return context.Cause(ctx)
	}
	var pause time.Duration
	var last string // the last error, so that each is logged once
	for backoff.Sleep(ctx, pause) == nil {
		promoted, err := c.promote(ctx, self, others)
		if err != nil {
			if err.Error() != last && ctx.Err() == nil {
				c.Log.Info("etcd member is not a voter yet", "reason", err)
			}
			last = err.Error()
			pause = learnerInterval
			continue
		}
		last = ""
		if promoted {
			c.Log.Info("etcd member is a voter now")
		}
		pause = voterInterval
	}
	return context.Cause(ctx)
}

// promote returns nil if the member is a voter, and whether it has just become one. It keeps no connection, because the
// next check may be much later.
func (c Config) promote(ctx context.Context, self Member, others []Member) (promoted bool, err error) {
	cli, err := c.dial(others)
	if err != nil {
		return false, err
	}
	defer func() { _ = cli.Close() }()
	// Ask the member itself. The others may still list the voter that it replaces.
	own, err := status(ctx, cli, self.Client)
	if err != nil || !own.IsLearner {
		return false, err
	}
	members, err := list(ctx, cli)
	if err != nil {
		return false, err
	}
	// Only the leader accepts this request. Another member would forward it without the client's identity, and with
	// authentication on the leader would reject it. This machine's configuration may not contain the leader, because its
	// main node was added later or is about to go.
	i := slices.IndexFunc(members, func(m *pb.Member) bool { return m.ID == own.Leader && len(m.ClientURLs) > 0 })
	if i < 0 {
		return false, errors.New("the etcd cluster has no leader")
	}
	direct, err := c.dial([]Member{{Client: members[i].ClientURLs[0]}})
	if err != nil {
		return false, err
	}
	defer func() { _ = direct.Close() }()
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if _, err := direct.MemberPromote(ctx, own.Header.MemberId); err != nil {
		return false, fmt.Errorf("promote learner %q: %w", self.Name, err)
	}
	return true, nil
}

// status asks one member for its own state.
func status(ctx context.Context, cli *clientv3.Client, url string) (*clientv3.StatusResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	st, err := cli.Status(ctx, url)
	if err != nil {
		return nil, fmt.Errorf("ask the etcd member at %s: %w", url, err)
	}
	return st, nil
}
