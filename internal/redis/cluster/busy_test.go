package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

var defaultSpec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000, MaxLag: 10, MaxWait: 180}

// runScript keeps the primary of shard 1 busy for some seconds. The channel gets the result.
func runScript(t *testing.T, primary *server, seconds int) <-chan error {
	result := make(chan error, 1)
	go func() {
		client := redis.NewClient(primary.address, appCreds)
		defer client.Close()
		client.Timeout = poll.Limit
		_, err := client.Do(t.Context(), redis.Command{"EVAL", program.SlowScript, "1", "b", fmt.Sprint(seconds)})
		result <- err
	}()
	return result
}

// TestBusyIsNotDead runs a script for longer than both the members and the controllers wait for a dead primary.
func TestBusyIsNotDead(t *testing.T) {
	size.Long(t, "the script takes 12 s")
	t.Parallel()
	c, status := formed(t, defaultSpec)
	primary := c.servers[status.Shards[0].Primary.Address]
	result := runScript(t, primary, 12)

	var problems []string
	poll.Until(t, "the script ends", func() error {
		now, _ := c.reconcile()
		problems = append(problems, now.Problems...)
		if len(result) == 0 {
			return errors.New("it runs")
		}
		return nil
	})
	if err := <-result; err != nil {
		t.Errorf("the script gets %v", err)
	}
	if !strings.Contains(strings.Join(problems, "\n"), "is busy, and keeps its role for 30s") {
		t.Errorf("the status does not say that it is busy: %q", problems)
	}

	if now := c.settle().Shards[0].Primary.Address; now != primary.address {
		t.Errorf("%s has taken over", now)
	}
	if runs, err := c.app().Get(t.Context(), "b").Result(); runs != "1" {
		t.Errorf("the script's write is %q: %v", runs, err)
	}
}

// TestElectionWithoutControllers lets only the replica's node judge the primary.
func TestElectionWithoutControllers(t *testing.T) {
	size.Long(t, "the limit for a frozen process is 30 s")
	t.Parallel()
	for name, tt := range map[string]struct {
		fault func(*server)
		waits bool
	}{
		"a dead process":   {fault: (*server).kill},
		"a frozen node":    {fault: (*server).freezeNode},
		"a frozen process": {fault: func(s *server) { s.signal("STOP") }, waits: true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c, status := formed(t, defaultSpec)
			primary := c.servers[status.Shards[0].Primary.Address]
			replica := c.servers[status.Shards[0].Replicas[0].Address]
			replica.copyOf(api.CopyDisk)

			begun := time.Now()
			tt.fault(primary)
			poll.Until(t, "the replica is elected", func() error {
				if now, err := replica.monitor(); now.Role != "primary" {
					return fmt.Errorf("it is not: %v", err)
				}
				return nil
			})
			took := time.Since(begun)
			t.Logf("elected after %v", took.Round(10*time.Millisecond))
			if tt.waits && took < redis.BusyLimit {
				t.Errorf("the primary has lost its role after %v", took)
			}
			if !tt.waits && !replica.local.watch.gone {
				t.Error("the node has not found the primary gone")
			}
		})
	}
}

// TestEndlessScript checks that the controllers replace a primary that answers the members, but no client.
func TestEndlessScript(t *testing.T) {
	size.Long(t, "the limit is 30 s")
	t.Parallel()
	c, status := formed(t, defaultSpec)
	shard := status.Shards[0]
	begun := time.Now()
	runScript(t, c.servers[shard.Primary.Address], 3600)
	poll.Until(t, "the replica takes over", func() error {
		if now, _ := c.reconcile(); now.Shards[0].Primary.Address != shard.Replicas[0].Address {
			return fmt.Errorf("state %s: %q", now.State, now.Problems)
		}
		return nil
	})
	if took := time.Since(begun); took < redis.BusyLimit {
		t.Errorf("the primary has lost its role after %v", took)
	}
	allReadable(t, c.app())
}

func TestSubscriberLimit(t *testing.T) {
	t.Parallel()
	s := newServer(t, t.TempDir(), defaultSpec, 1, "data-1", program.Loopback()+".1")
	s.start()
	poll.Until(t, "it answers", func() error { return s.as(adminCreds).Ping(t.Context()).Err() })

	got, err := s.as(adminCreds).ConfigGet(t.Context(), redis.OutputLimit).Result()
	if want := redis.SubscriberLimit(defaultSpec.MaxMemory); !strings.HasSuffix(got[redis.OutputLimit], want) {
		t.Errorf("it has %q, want %q: %v", got, want, err)
	}
}
