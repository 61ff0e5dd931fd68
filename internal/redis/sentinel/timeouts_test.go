package sentinel

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// serving starts a server with replicas, and waits until its address leads to the primary.
func serving(t *testing.T, replicas int) (*replicated, *serverCopy) {
	t.Helper()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: replicas})
	r.join()
	primary := r.whole()
	client := r.client()
	poll.Until(t, "it takes a key", func() error { return client.Set(t.Context(), "key", "value", 0).Err() })
	return r, primary
}

// awaitFailover returns when the Sentinels name another primary, with the time that this took.
func (r *replicated) awaitFailover(old *serverCopy) time.Duration {
	r.t.Helper()
	begun := time.Now()
	poll.Until(r.t, "another member takes over", func() error {
		if now, err := r.watch(); now == nil || now == old {
			return fmt.Errorf("none has: %v", err)
		}
		return nil
	})
	r.t.Logf("failover after %v", time.Since(begun).Round(10*time.Millisecond))
	return time.Since(begun)
}

// TestBusyIsNotDead runs a script during which Redis is first silent, and then says BUSY.
func TestBusyIsNotDead(t *testing.T) {
	size.Long(t, "the script takes 7 s")
	t.Parallel()
	r, primary := serving(t, 1)
	client := redis.NewClient(r.balancer, redis.Credentials{User: "default", Password: "geheim"})
	defer client.Close()
	client.Timeout = poll.Limit

	replies, err := client.Do(t.Context(), redis.Command{"EVAL", program.SlowScript, "1", "runs", "7"})
	if err != nil || replies[0] != "1" {
		t.Fatalf("the script returns %q: %v", replies, err)
	}
	if now := r.whole(); now != primary {
		t.Errorf("%s has taken over", now.Address)
	}
	poll.Until(t, "the slow log names the script", func() error {
		slow, err := redis.LatestSlowCommand(t.Context(), primary.Address, Manager(managerPassword))
		if slow.Name != "EVAL" || slow.Duration < 7*time.Second {
			return fmt.Errorf("it has %+v: %v", slow, err)
		}
		return nil
	})

	primary.kill(t)
	r.awaitFailover(primary)
	r.expectShortTimeoutWasUsed()
}

// expectShortTimeoutWasUsed checks that the Sentinels have not waited for the limit of a busy primary.
func (r *replicated) expectShortTimeoutWasUsed() {
	r.t.Helper()
	shortened := 0
	for _, dir := range r.stateDirs {
		log, _ := os.ReadFile(filepath.Join(dir, "log"))
		shortened += min(1, strings.Count(string(log), timeoutSetting+" "+milliseconds(downAfter))-1) // Watch sets it first
	}
	if shortened < quorum(len(r.sentinels)) {
		r.t.Errorf("only %d Sentinels have got the short timeout", shortened)
	}
}

func TestFrozenProcessFailsOverAtTheLimit(t *testing.T) {
	size.Long(t, "the limit is 30 s")
	t.Parallel()
	r, primary := serving(t, 1)
	if err := primary.process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if took := r.awaitFailover(primary); took < redis.BusyLimit-time.Second { // a ping may have been on its way
		t.Errorf("it has lost its role after %v", took)
	}
}

func TestFrozenNodeFailsOver(t *testing.T) {
	size.Long(t, "the primary changes")
	t.Parallel()
	r, primary := serving(t, 1)
	primary.freezeNode(t)
	r.awaitFailover(primary)
	r.expectShortTimeoutWasUsed()
}

// freezeNode stops the member, and gives its node an agent that does not respond either.
func (c *serverCopy) freezeNode(t *testing.T) {
	t.Helper()
	program.SilentAgent(t, c.Address)
	if err := c.process.Process.Signal(syscall.SIGSTOP); err != nil {
		t.Fatal(err)
	}
}

func TestStoredPassword(t *testing.T) {
	t.Parallel()
	r, _ := serving(t, 1)
	if got, err := passwordIn(filepath.Join(r.stateDirs[0], "sentinel.conf")); got != managerPassword || err != nil {
		t.Errorf("the Sentinel has stored %q: %v", got, err)
	}
}
