package cluster

import (
	"context"
	"slices"
	"strings"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
)

// TestAClosedMemberStaysClosed closes a real member, restarts it, opens it, and empties it as an undo does.
func TestAClosedMemberStaysClosed(t *testing.T) {
	t.Parallel()
	ctx, host := t.Context(), program.Loopback()+".1"
	spec := api.RedisSpec{Engine: program.Engine(), MaxMemory: 16 << 20, NodeTimeoutMS: 2000, Open: true}
	open, _ := Files(spec, 1, api.Identity{Name: "data-1", Address: host}, nil)
	s := newServer(t, t.TempDir(), spec, 1, "data-1", host)
	s.start()
	if err := s.as(adminCreds).ClusterAddSlotsRange(ctx, 0, redis.SlotCount-1).Err(); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "it takes a transaction", func() error {
		_, err := s.as(redis.Credentials{}).TxPipelined(ctx, func(p goredis.Pipeliner) error {
			p.Set(ctx, "key", "kept", 0)
			return p.Expire(ctx, "key", 1<<50).Err()
		})
		return err
	})

	change := func(access Access) {
		t.Helper()
		files := access.Gate(open)
		if !Renews(open[1].Content, files[1].Content) || !slices.Equal(FullAccess.Gate(files), open) {
			t.Errorf("%q needs a restart, or cannot be undone", access)
		}
		s.write(files)
		for i := range files {
			files[i].Content = fill(files[i].Content)
		}
		if err := answered(t, func() error { return Renew(ctx, s.address, adminCreds, files) }); err != nil {
			t.Fatal(err)
		}
	}
	want := func(when string, reads, writes bool) {
		t.Helper()
		for _, creds := range []redis.Credentials{appCreds, {}} {
			allows := func(err error) bool { return err == nil || !strings.HasPrefix(err.Error(), "NO") } // NOPERM or NOAUTH
			c := s.as(creds)
			if allows(c.Get(ctx, "key").Err()) != reads || allows(c.Set(ctx, "other", "", 0).Err()) != writes {
				t.Errorf("%s, user %q should read: %t, and write: %t", when, creds.User, reads, writes)
			}
		}
	}

	change(ReadOnly)
	want("in a closed stack", true, false)
	change(NoAccess)
	want("in a restore", false, false)
	s.kill()
	s.start()
	want("after a restart", false, false)
	change(FullAccess)
	want("at the end", true, true)
	poll.Until(t, "it has the key of the transaction", func() error { return s.as(appCreds).Get(ctx, "key").Err() })

	restorer := redis.Restorer{Creds: adminCreds, Primary: func(context.Context) (string, error) { return s.address, nil }}
	if err := restorer.Flush(ctx); err != nil || s.as(adminCreds).DBSize(ctx).Val() != 0 {
		t.Errorf("the admin cannot empty it for an undo: %v", err)
	}
	if err := s.as(adminCreds).FlushAll(ctx).Err(); err == nil {
		t.Error("the admin keeps that right")
	}
}
