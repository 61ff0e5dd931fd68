package store_test

import (
	"cmp"
	"fmt"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/store"
)

func TestOnlyAnElectedLeaderWrites(t *testing.T) {
	t.Parallel()
	term, ctx := controllertest.Lead(t), t.Context()
	writes := map[string]func(key string) error{
		"Write":   func(key string) error { return term.Write(ctx, clientv3.OpPut(key, "1")) },
		"Publish": func(key string) error { return term.Publish(ctx, key, 1) },
		"Keys":    func(key string) error { return term.Keys().Put(ctx, key, []byte("1")) },
		"Update by a part": func(key string) error {
			return store.Update(ctx, struct{ *store.Term }{term}, key, func(n *int) error { *n = 1; return nil })
		},
		"Commit": func(key string) error {
			if done, err := term.Commit(ctx, nil, clientv3.OpPut(key, "1")); !done {
				return cmp.Or(err, store.ErrDeposed)
			}
			return nil
		},
	}
	for version, elected := range []bool{true, false} {
		term.Elected = clientv3.Compare(clientv3.Version("missing"), "=", version)
		for name, write := range writes {
			key := fmt.Sprint(name, version)
			err := write(key)
			if stored := controllertest.Get(t, term.Etcd, key) == "1"; stored != elected || (err == nil) != elected {
				t.Errorf("%s, elected %v: stored %v, %v", name, elected, stored, err)
			}
		}
	}
}
