package leased

import (
	"fmt"
	"testing"
	"time"

	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
)

func TestSilentOwner(t *testing.T) {
	t.Parallel()
	ctx, keys := t.Context(), Keys{etcdtest.Dial(t, etcdtest.Start(t))}
	granted := time.Now()
	lease, err := keys.Client.Grant(ctx, 600)
	if err != nil {
		t.Fatal(err)
	}
	var lock Entry
	poll.Until(t, "the lock is stored", func() error {
		if _, err := keys.Write(ctx, nil, Entry{Key: "/a/lock", Value: []byte("one"), Lease: lease.ID}); err != nil {
			return err
		}
		all, err := keys.List(ctx, "/a/")
		lock = all["lock"]
		return err
	})
	poll.Until(t, "its owner is silent", func() error {
		silence, err := keys.Silence(ctx, lock)
		if passed := time.Since(granted); silence > passed {
			t.Fatalf("got a silence of %v after %v", silence, passed)
		}
		if silence == 0 {
			return fmt.Errorf("no silence yet: %v", err)
		}
		return nil
	})
	for _, value := range []string{"two", "three"} { // only the first one finds the lock unchanged
		poll.Until(t, "etcd answers", func() error {
			_, err := keys.Write(ctx, []Entry{lock}, Entry{Key: lock.Key, Value: []byte(value)})
			return err
		})
	}
	if got, err := keys.Client.Get(ctx, lock.Key); err != nil || string(got.Kvs[0].Value) != "two" {
		t.Errorf("got %v and %v, want the value two", got, err)
	}
}
