package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

var replicationCreds = credentials(api.RedisUserReplication, api.SecretRedisReplication)

// files copies every shard, from a replica if there is one.
func (c *testCluster) files(status api.RedisStatus) [][]byte {
	c.t.Helper()
	var files [][]byte
	for _, s := range status.Shards {
		data, err := redis.Copy(c.t.Context(), slices.Concat(s.Replicas, []api.ShardMember{s.Primary})[0].Address, replicationCreds)
		if err != nil {
			c.t.Fatal(err)
		}
		file, err := io.ReadAll(data)
		if err = errors.Join(err, data.Close()); err != nil {
			c.t.Fatal(err)
		}
		files = append(files, file)
	}
	return files
}

func ownersAmong(members ...string) func(context.Context) (redis.Owners, error) {
	return func(ctx context.Context) (redis.Owners, error) { return Owners(ctx, members, adminCreds) }
}

// newPairs starts a cluster whose shards have two members each. Every member has its own node.
func newPairs(t *testing.T, network string, shards int) *testCluster {
	t.Helper()
	c := &testCluster{t: t, root: t.TempDir(), servers: map[string]*server{}}
	c.spec = api.RedisSpec{Shards: shards, Replicas: 1, MaxMemory: 64 << 20, NodeTimeoutMS: 2000}
	for i := range 2 * shards {
		c.add(fmt.Sprintf("data-%d", i+1), []string{"a", "b"}[i%2], fmt.Sprintf("%s.%d", network, 11+i), i/2+1)
	}
	return c
}

// TestRestore copies a cluster of three shards and restores it into one of four, which loses a primary in the meantime.
func TestRestore(t *testing.T) {
	size.Long(t, "clusters are copied and restored")
	t.Parallel()
	from, to := newPairs(t, program.Loopback(), 3), newPairs(t, program.Loopback(), 4)
	status := from.settle()
	app := from.app()
	const keys = 30000
	expiry := time.Now().Add(time.Hour).Truncate(time.Millisecond)
	p := app.Pipeline()
	for i := range keys {
		p.Set(t.Context(), fmt.Sprint("key-", i), i, 0)
	}
	p.Set(t.Context(), "", "it has no name", 0)
	p.HSet(t.Context(), "{tag}hash", "field", strings.Repeat("v", 9<<20)) // more than a batch
	p.PExpireAt(t.Context(), "{tag}hash", expiry)
	if _, err := p.Exec(t.Context()); err != nil {
		t.Fatal(err)
	}
	library := func(name string) string {
		return fmt.Sprintf("#!lua name=%s\nredis.register_function('%[1]s', function() return '%[1]s' end)", name)
	}
	last := from.servers[status.Shards[2].Primary.Address].as(appCreds)
	if err := last.FunctionLoad(t.Context(), library("late")).Err(); err != nil { // only the last file has it
		t.Fatal(err)
	}
	if err := app.ForEachMaster(t.Context(), func(ctx context.Context, c *goredis.Client) error {
		return errors.Join(c.FunctionLoad(ctx, library("early")).Err(), c.Wait(ctx, 1, 0).Err())
	}); err != nil {
		t.Fatal(err)
	}
	ctx, copied := context.WithCancel(t.Context())
	wrote := make(chan error, 1)
	both := func(p goredis.Pipeliner) error {
		return errors.Join(p.Incr(ctx, "{pair}one").Err(), p.Incr(ctx, "{pair}other").Err())
	}
	if _, err := app.TxPipelined(ctx, both); err != nil {
		t.Fatal(err)
	}
	go func() { // a copy is of one moment, while clients write
		for {
			if _, err := app.TxPipelined(ctx, both); err != nil {
				wrote <- err
				return
			}
		}
	}()
	files := from.files(status)
	copied()
	if err := <-wrote; !errors.Is(err, context.Canceled) {
		t.Fatal(err)
	}

	status = to.settle()
	var all []string
	for _, m := range to.members {
		all = append(all, m.Address)
	}
	if held, err := redis.CountKeys(t.Context(), all, adminCreds); held != 0 || err != nil {
		t.Errorf("the new cluster has %d keys: %v", held, err)
	}
	var restored atomic.Int64
	lost := to.servers[status.Shards[1].Primary.Address]
	killed, ended := make(chan bool), make(chan error, 1)
	kill := sync.OnceFunc(func() { lost.kill(); close(killed) })
	r := redis.Restorer{Owners: ownersAmong(all...), Creds: adminCreds, Replicas: true, Restored: func(arrived int) {
		if restored.Add(int64(arrived)) > keys/2 {
			kill()
		}
	}}
	go func() {
		var err error
		for _, file := range files {
			err = errors.Join(err, r.Restore(t.Context(), bytes.NewReader(file)))
		}
		ended <- err
	}()
	select {
	case <-killed:
	case err := <-ended:
		t.Fatalf("the restore ended after %d keys: %v", restored.Load(), err)
	}
	poll.Until(t, "the replica took over", func() error {
		if status, _ = to.reconcile(); status.State != "ok" || status.Shards[1].Primary.Address == lost.address {
			return fmt.Errorf("state %s, primary %+v", status.State, status.Shards[1].Primary)
		}
		return nil
	})
	if len(ended) > 0 {
		t.Fatalf("the restore did not wait for a replica to confirm every key: %v", <-ended)
	}
	lost.start()
	to.settle()
	if err := <-ended; err != nil || restored.Load() != keys+4 {
		t.Fatalf("%d keys were restored, want %d: %v", restored.Load(), keys+4, err)
	}
	app = to.app()
	var got []goredis.Cmder
	poll.Until(t, "the client has found the new primary", func() (err error) {
		app.ReloadState(t.Context())
		p := app.Pipeline()
		for i := range keys {
			p.Get(t.Context(), fmt.Sprint("key-", i))
		}
		got, err = p.Exec(t.Context())
		return err
	})
	for i, cmd := range got {
		if value := cmd.(*goredis.StringCmd).Val(); value != fmt.Sprint(i) {
			t.Fatalf("key-%d is %q", i, value)
		}
	}
	if one, other := app.Get(t.Context(), "{pair}one").Val(), app.Get(t.Context(), "{pair}other").Val(); one == "" || one != other {
		t.Errorf("of two keys that change together, one is %q and the other %q", one, other)
	}
	if value, err := app.Get(t.Context(), "").Result(); value != "it has no name" {
		t.Errorf("the key with the empty name is %q: %v", value, err)
	}
	if size := app.HStrLen(t.Context(), "{tag}hash", "field").Val(); size != 9<<20 {
		t.Errorf("the large value has %d bytes", size)
	}
	if at := app.PExpireTime(t.Context(), "{tag}hash").Val(); at != time.Duration(expiry.UnixMilli())*time.Millisecond {
		t.Errorf("it expires at %v, want %v", at, expiry)
	}
	if err := app.ForEachMaster(t.Context(), func(ctx context.Context, c *goredis.Client) error {
		for _, name := range []string{"early", "late"} {
			if got, err := c.FCall(ctx, name, nil).Text(); got != name || err != nil {
				return fmt.Errorf("on %v the function %s returns %q: %w", c, name, got, err)
			}
		}
		return nil
	}); err != nil {
		t.Error(err)
	}

	// Restore it again. What a client has written since must stay.
	r.Restored = func(int) {}
	if err := app.Set(t.Context(), "key-1", "newer", 0).Err(); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if err := r.Restore(t.Context(), bytes.NewReader(file)); err != nil {
			t.Fatal(err)
		}
	}
	if value := app.Get(t.Context(), "key-1").Val(); value != "newer" {
		t.Errorf("a second restore has made key-1 %q again", value)
	}

	small := newServer(t, t.TempDir(), api.RedisSpec{MaxMemory: 4 << 20, NodeTimeoutMS: 2000}, 1, "data-1", program.Loopback()+".30")
	small.start()
	if err := small.as(adminCreds).ClusterAddSlotsRange(t.Context(), 0, redis.SlotCount-1).Err(); err != nil {
		t.Fatal(err)
	}
	r = redis.Restorer{Owners: ownersAmong(small.address), Creds: adminCreds, Restored: func(int) {}}
	var refusal error
	for _, file := range files {
		refusal = errors.Join(refusal, r.Restore(t.Context(), bytes.NewReader(file)))
	}
	if refusal == nil || !strings.Contains(refusal.Error(), "OOM command not allowed") {
		t.Errorf("a restore into too little memory gives %v", refusal)
	} else if text := refusal.Error(); !strings.Contains(text, " bytes in slot ") || strings.Contains(text, "key-") || strings.Contains(text, "{tag}") {
		t.Errorf("the refusal %q does not say which key it is about, or names it", text)
	}
}
