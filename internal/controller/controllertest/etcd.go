package controllertest

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/test/poll"
)

// Lead returns the term of a leader that stays elected. Without members, it starts a real etcd.
func Lead(t *testing.T, members ...*etcdtest.Member) *store.Term {
	t.Helper()
	if len(members) == 0 {
		members = append(members, etcdtest.Start(t))
	}
	db := &store.Store{Etcd: etcdtest.Dial(t, members...), Log: slog.New(slog.DiscardHandler)}
	t.Cleanup(db.Close)
	for _, m := range members {
		m.WaitHealthy()
		db.Mains = append(db.Mains, api.Peer{Name: m.Name, Address: "127.0.0.1"})
	}
	return &store.Term{Store: db, Elected: clientv3.Compare(clientv3.Version("none"), "=", 0)}
}

func ReadState(t *testing.T, l *store.Term) state.State {
	t.Helper()
	s, err := l.Read(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func PutJSON(t *testing.T, cli *clientv3.Client, key string, value any) {
	t.Helper()
	text, err := json.Marshal(value)
	if err == nil {
		_, err = cli.Put(t.Context(), key, string(text))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func Get(t *testing.T, cli *clientv3.Client, key string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), poll.Limit)
	defer cancel()
	resp, err := cli.Get(ctx, key)
	if err != nil {
		t.Fatal(err)
	}
	if len(resp.Kvs) == 0 {
		return ""
	}
	return string(resp.Kvs[0].Value)
}

func Refused(err error, status int, message string) bool {
	refusal := &api.Error{}
	return errors.As(err, &refusal) && refusal.Status == status && strings.Contains(refusal.Message, message)
}
