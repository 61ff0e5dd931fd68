package cluster

import (
	"context"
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

// TestYield hands over the slots of a primary while a client writes, as before a stop.
func TestYield(t *testing.T) {
	t.Parallel()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	for _, p := range ring(program.Loopback()) {
		c.add(p.node, p.zone, p.address, p.shard)
	}
	status := c.settle()
	app := c.app()
	write(t, app)
	primary, replica := status.Shards[0].Primary.Address, status.Shards[0].Replicas[0].Address

	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	begun := time.Now()
	heir, err := Yield(ctx, primary, adminCreds)
	if err != nil || heir != replica {
		t.Fatalf("Yield(%s) = %q, %v, want %q", primary, heir, err, replica)
	}
	t.Logf("handed over in %v", time.Since(begun).Round(time.Millisecond))
	err = c.servers[primary].as(appCreds).Get(ctx, "b").Err()
	if want := "MOVED 3300 " + replica; err == nil || err.Error() != want {
		t.Errorf("the old primary answers %v, want %s", err, want)
	}
	if got := readable(t, app); got != keyCount {
		t.Errorf("%d of %d keys are readable", got, keyCount)
	}
	poll.Until(t, "the client knows the new primary", func() error { // it learns this in the background
		app.ReloadState(ctx)
		known, err := app.MasterForKey(ctx, "b") // of shard 1
		if err == nil && known.Options().Addr != replica {
			err = errors.New("it does not")
		}
		return err
	})
	c.servers[primary].kill() // at once: the other members do not have to detect a failure first
	if got := readable(t, app); got != keyCount {
		t.Errorf("with the old primary gone %d of %d keys are readable", got, keyCount)
	}

	if heir, err := Yield(ctx, status.Shards[1].Replicas[0].Address, adminCreds); heir != "" || err != nil {
		t.Errorf("a replica hands over to %q: %v", heir, err)
	}
	if _, err := Yield(ctx, replica, adminCreds); err == nil || !strings.Contains(err.Error(), "hand over the slots of "+replica+": none of its replicas runs") {
		t.Errorf("without a replica: %v", err)
	}
	if _, err := Yield(ctx, primary, adminCreds); err == nil || !strings.Contains(err.Error(), "read the status of "+primary+": ") {
		t.Errorf("of who is gone: %v", err)
	}
}

// A member that knows no owner of the slots answers CLUSTERDOWN, so the wait for its redirects continues.
func TestAwaitRedirects(t *testing.T) {
	t.Parallel()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	member := redis.NewClient(c.add("data-1", "a", program.Loopback()+".1", 1).Address, adminCreds)
	defer member.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 2*redirectTime)
	defer cancel()
	awaitRedirects(ctx, member)
	if ctx.Err() == nil {
		t.Error("the wait has ended without a redirect")
	}
}

// A replica that has just restarted needs a moment before it can take over. Its primary waits for that.
func TestYieldWaitsForReplica(t *testing.T) {
	size.Long(t, "a primary waits for its replica")
	t.Parallel()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: 3, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	for _, p := range ring(program.Loopback()) {
		c.add(p.node, p.zone, p.address, p.shard)
	}
	shard := c.settle().Shards[0]
	primary, replica := shard.Primary.Address, c.servers[shard.Replicas[0].Address]
	admin := replica.as(adminCreds)
	if err := admin.Do(t.Context(), "ACL", "SETUSER", api.RedisUserReplication, "-psync").Err(); err != nil { // as after a restart
		t.Fatal(err)
	}
	short, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	_, err := Yield(short, primary, adminCreds)
	if deadline, _ := short.Deadline(); err == nil || time.Now().Before(deadline) {
		t.Fatalf("Yield did not wait for the replica: %v", err)
	}

	done := make(chan error, 1)
	go func() {
		_, err := Yield(t.Context(), primary, adminCreds)
		done <- err
	}()
	poll.Until(t, "the replica takes over", func() error {
		if instance, err := replica.monitor(); err != nil || instance.Role != "primary" {
			return fmt.Errorf("it is a %s: %v", instance.Role, err)
		}
		return nil
	})
	if err := <-done; err != nil {
		t.Error(err)
	}
}
