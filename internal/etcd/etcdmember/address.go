package etcdmember

import (
	"context"
	"fmt"
	"slices"

	"devctl/internal/base/backoff"
)

// announce corrects this member's peer URL. A machine can get the disk of its predecessor, but another address, and
// new members could not reach it. It retries until it succeeds or ctx ends.
func (c Config) announce(ctx context.Context, self Member) {
	retry := backoff.Backoff{Min: learnerInterval, Max: voterInterval}
	for {
		err := c.updatePeerURL(ctx, self)
		if err == nil || retry.Wait(ctx) != nil {
			return
		}
		c.Log.Debug("cannot check the address of the etcd member yet, retrying", "error", err)
	}
}

func (c Config) updatePeerURL(ctx context.Context, self Member) error {
	cli, err := c.dial([]Member{self})
	if err != nil {
		return err
	}
	defer func() { _ = cli.Close() }()
	members, err := list(ctx, cli)
	if err != nil {
		return err
	}
	m := find(members, self)
	if m == nil || slices.Contains(m.PeerURLs, self.Peer) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if _, err := cli.MemberUpdate(ctx, m.ID, []string{self.Peer}); err != nil {
		return fmt.Errorf("change the address of member %q: %w", self.Name, err)
	}
	c.Log.Info("etcd member has a new address", "url", self.Peer)
	return nil
}
