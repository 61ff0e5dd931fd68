package sentinel

import (
	"errors"
	"fmt"
	"syscall"
	"testing"

	goredis "github.com/redis/go-redis/v9"

	"devctl/api"
	"devctl/internal/redis"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
)

// TestRepeatedHandOver lets the failover of one HandOver happen between the two halves of the next one, which has still found the
// successor in sync. The old primary must stay paused, because the new one would never get its writes.
func TestRepeatedHandOver(t *testing.T) {
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1})
	r.join()
	old, next := r.whole().Address, r.copies[1].Address
	if old == next {
		next = r.copies[0].Address
	}
	ctx, creds := t.Context(), Manager(managerPassword)
	send := func(address string, c ...string) redis.Fields {
		t.Helper()
		var replies []string
		poll.Until(t, fmt.Sprint(address, " answers ", c), func() (err error) {
			replies, err = redis.Once(ctx, address, creds, c)
			return err
		})
		return redis.ParseInfo(replies[0])
	}
	calls := func(name string) string { return send(old, "INFO", "commandstats")["cmdstat_client|"+name] }

	poll.Until(t, "a handover without a successor ends its pause", func() error {
		if err := pauseAndFailOver(ctx, r.sentinels, managerPassword, r.spec.Name, old, nil); calls("unpause") == "" {
			return fmt.Errorf("it has not: %v", err)
		}
		return nil
	})
	poll.Until(t, "the first handover promotes the successor", func() error {
		if send(next, "INFO", "replication")["role"] == "master" {
			return nil
		}
		return errors.Join(errors.New("it is a replica"), HandOver(ctx, r.sentinels, managerPassword, r.spec.Name, old, []string{next}, []string{old}))
	})
	send(old, "CLIENT", "PAUSE", "3600000", "WRITE") // the longest pause counts, so none runs out on a slow machine

	finishSecond := func(when string) {
		t.Helper()
		pauses, unpauses := calls("pause"), calls("unpause")
		poll.Until(t, "the second handover reaches the old primary", func() error {
			err := pauseAndFailOver(ctx, r.sentinels, managerPassword, r.spec.Name, old, []string{next})
			if err == nil {
				t.Fatalf("%s, it asks for another failover", when)
			}
			if calls("pause") == pauses {
				return err
			}
			return nil
		})
		if _, err := redis.Once(ctx, old, creds, redis.Command{"SET", "key", "lost"}); err == nil {
			t.Errorf("%s, the old primary confirms a write", when)
		}
		if calls("unpause") != unpauses { // this also shows if the Sentinels have made it a replica by now
			t.Errorf("%s, the second handover ends the pause", when)
		}
	}
	finishSecond("while the Sentinels answer")
	r.signalSentinels(syscall.SIGSTOP)
	defer r.signalSentinels(syscall.SIGCONT)
	finishSecond("while the Sentinels are silent")
}

// TestNoHandOverToAnOldPrimary wakes a primary that was replaced while it hung. It lacks the writes since then.
func TestNoHandOverToAnOldPrimary(t *testing.T) {
	size.Long(t, "the primary changes twice")
	t.Parallel()
	r := newReplicated(t, program.Loopback(), api.RedisServer{Name: "cache", Port: 30000, Memory: 16 << 20, Replicas: 1})
	r.join()
	old, client := r.whole(), r.client()
	old.freezeNode(t)
	poll.Until(t, "the replica takes keys", func() error { return client.Set(t.Context(), "new", "value", 0).Err() })
	poll.Until(t, "it takes one that the old primary never sees", func() error { return client.Set(t.Context(), "later", "value", 0).Err() })
	if err := old.process.Process.Signal(syscall.SIGCONT); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the old primary takes over again", func() error {
		now, err := r.watch()
		if err != nil || now == old {
			return err
		}
		return errors.Join(errors.New(now.Address+" is the primary"),
			HandOver(t.Context(), r.sentinels, managerPassword, r.spec.Name, now.Address, []string{old.Address}, []string{now.Address}))
	})
	poll.Until(t, "it has the key", func() error {
		direct := goredis.NewClient(&goredis.Options{Addr: old.Address, Password: client.Options().Password})
		defer direct.Close()
		return direct.Get(t.Context(), "later").Err()
	})
}
