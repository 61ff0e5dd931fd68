package discovery_test

import (
	"context"
	"testing"
	"time"

	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
)

// TestProbes checks that a kept connection never gives an outdated answer.
func TestProbes(t *testing.T) {
	t.Parallel()
	member := etcdtest.Start(t)
	cli := etcdtest.Dial(t, member)
	var probes discovery.Probes
	defer probes.Close()
	ask := func(limit time.Duration) error {
		ctx, cancel := context.WithTimeout(t.Context(), limit)
		defer cancel()
		_, err := probes.Status(ctx, cli, cli.Endpoints()[0])
		return err
	}
	if err := ask(poll.Limit); err != nil {
		t.Fatal(err)
	}
	member.Stop()
	member.Start()
	member.WaitHealthy()
	if err := ask(poll.Limit); err != nil {
		t.Errorf("after a restart: %v", err)
	}
	member.Stop()
	if ask(100*time.Millisecond) == nil {
		t.Error("a stopped member answers")
	}
}
