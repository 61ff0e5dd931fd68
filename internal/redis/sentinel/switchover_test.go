package sentinel

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/size"
)

// writer increments a key through the load balancer, over a new connection whenever the last one has ended.
type writer struct {
	acknowledged atomic.Int64
	stop         func()
}

// startWriter fails the test at each error that Redis replies with, except while it loads its data.
func (r *replicated) startWriter() *writer {
	ctx, cancel := context.WithCancel(r.t.Context())
	w := &writer{}
	var running sync.WaitGroup
	running.Go(func() {
		client := redis.NewClient(r.balancer, redis.Credentials{User: "default", Password: "geheim"})
		defer client.Close()
		client.Timeout = poll.Limit
		for backoff.Sleep(ctx, 2*time.Millisecond) == nil {
			_, err := client.Do(context.WithoutCancel(ctx), redis.Command{"INCR", "count"})
			if err == nil {
				w.acknowledged.Add(1)
			} else if errors.As(err, new(redis.ReplyError)) || errors.Is(err, os.ErrDeadlineExceeded) {
				r.t.Errorf("a client gets %v", err)
				return
			}
		}
	})
	w.stop = func() {
		cancel()
		running.Wait()
	}
	r.t.Cleanup(w.stop)
	return w
}

func (w *writer) awaitWrites(t *testing.T) {
	t.Helper()
	before := w.acknowledged.Load()
	poll.Until(t, "the client writes", func() error {
		if w.acknowledged.Load() < before+10 && !t.Failed() {
			return errors.New("it waits")
		}
		return nil
	})
}

func (r *replicated) expectAllWrites(w *writer) {
	r.t.Helper()
	w.stop()
	if n, err := r.client().Get(r.t.Context(), "count").Int64(); n < w.acknowledged.Load() || err != nil {
		r.t.Errorf("the count is %d, but %d writes were acknowledged: %v", n, w.acknowledged.Load(), err)
	}
}

// TestPlannedStops restarts a primary as its unit does, and then gives the role to each of two replicas.
func TestPlannedStops(t *testing.T) {
	size.Long(t, "the primary changes several times")
	t.Parallel()
	r, first := serving(t, 2)
	w := r.startWriter()
	w.awaitWrites(t)
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()

	if next, err := r.copies[1].Yield(ctx, r.sentinels); next != "" || err != nil {
		t.Errorf("a replica hands over to %q: %v", next, err)
	}
	begun := time.Now()
	next, err := first.Yield(ctx, r.sentinels)
	if next == "" || err != nil {
		t.Fatalf("the primary hands over to %q: %v", next, err)
	}
	first.kill(t)
	first.start(t)
	w.awaitWrites(t)
	t.Logf("served again after %v", time.Since(begun).Round(10*time.Millisecond))

	for _, target := range []*serverCopy{first, r.copies[2]} {
		move := Switchover{Sentinels: r.sentinels, Password: managerPassword, Group: r.spec.Name, From: r.whole().Address, To: target.Address}
		if got, err := move.Run(ctx); got != target.Address || err != nil {
			t.Fatalf("%s should take over, but %q has: %v", target.Address, got, err)
		}
		w.awaitWrites(t)
	}
	r.expectAllWrites(w)
}

// TestRestartWithoutAReplica restarts a primary that cannot hand over. Until it has its role back, clients must not reach it.
func TestRestartWithoutAReplica(t *testing.T) {
	size.Long(t, "the Sentinels may first look for a replica")
	t.Parallel()
	r, primary := serving(t, 1)
	w := r.startWriter()
	r.copies[1].kill(t)
	if _, err := primary.Yield(t.Context(), r.sentinels); !errors.Is(err, errNoReplica) {
		t.Errorf("without a replica, the handover gives %v", err)
	}

	primary.kill(t)
	primary.run(t)
	poll.Until(t, "it runs", func() error {
		self, _, err := primary.connect(t.Context())
		if err == nil {
			self.Close()
		}
		return err
	})
	if _, err := redis.Info(t.Context(), primary.Address, Manager(managerPassword)); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("before it has joined, its address gives %v", err)
	}
	primary.join(t)
	w.awaitWrites(t)
}

func TestAnotherAddressNeedsARestart(t *testing.T) {
	t.Parallel()
	for replicas := range 2 {
		spec := api.RedisServer{Name: "cache", Memory: 64 << 20, Replicas: replicas}
		if Resizes(MemberConfig(spec, "10.0.0.1:1").Content, MemberConfig(spec, "10.0.0.2:1").Content) {
			t.Errorf("with %d replicas, another address needs no restart", replicas)
		}
	}
}

// TestSwitchoversInARow gives the role back as soon as the old primary follows. A Sentinel that still takes that one for a
// second primary would undo its promotion.
func TestSwitchoversInARow(t *testing.T) {
	size.Long(t, "the primary changes several times")
	t.Parallel()
	r, primary := serving(t, 1)
	w := r.startWriter()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	for range 4 {
		next := r.copies[1-slices.Index(r.copies, primary)]
		move := Switchover{Sentinels: r.sentinels, Password: managerPassword, Group: r.spec.Name, From: primary.Address, To: next.Address}
		if _, err := move.Run(ctx); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the old primary follows", func() error { return move.Demote(ctx, next.Address) })
		primary = next
	}
	w.awaitWrites(t)
	r.expectAllWrites(w)
}

// TestNoSwitchoverBehindASentinel checks that a handover waits while a Sentinel sees two primaries.
func TestNoSwitchoverBehindASentinel(t *testing.T) {
	t.Parallel()
	r, _ := serving(t, 1)
	replica := r.copies[1].Address
	poll.Until(t, "the Sentinels accept the replica", func() error {
		return checkSeenAsReplicas(t.Context(), r.sentinels, managerPassword, r.spec.Name, []string{replica})
	})
	poll.Until(t, "they refuse it as a second primary", func() error {
		_, err := redis.Once(t.Context(), replica, Manager(managerPassword), redis.Command{"REPLICAOF", "NO", "ONE"})
		if checkSeenAsReplicas(t.Context(), r.sentinels, managerPassword, r.spec.Name, []string{replica}) == nil {
			return fmt.Errorf("they do not: %v", err)
		}
		return nil
	})
}

// TestMembersFollowEachOther restarts the only replica while the named primary follows it. No Sentinel can end that.
func TestMembersFollowEachOther(t *testing.T) {
	t.Parallel()
	r, primary := serving(t, 1)
	replica := r.copies[1]
	replica.kill(t)
	host, port, _ := net.SplitHostPort(replica.Address)
	poll.Until(t, "the primary follows its replica", func() error {
		_, err := redis.Once(t.Context(), primary.Address, Manager(managerPassword), redis.Command{"REPLICAOF", host, port})
		return err
	})
	replica.start(t)
	client := r.client()
	poll.Until(t, "it takes keys again", func() error { return client.Set(t.Context(), "new", "value", 0).Err() })
	if got, err := client.Get(t.Context(), "key").Result(); got != "value" {
		t.Errorf("the key has %q: %v", got, err)
	}
}
