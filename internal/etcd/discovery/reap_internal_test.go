package discovery

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/etcd/discovery/etcdtest"
)

func TestSilences(t *testing.T) {
	t.Parallel()
	type look struct {
		answered  time.Duration
		revisions map[string]int64
		want      []string
	}
	for _, tc := range []struct {
		name  string
		looks []look
	}{
		{"first look blames nobody, however long it took", []look{
			{time.Hour, map[string]int64{"data-1": 7}, nil},
		}},
		{"silent for the whole span", []look{
			{0, map[string]int64{"data-1": 7}, nil},
			{silence - 1, map[string]int64{"data-1": 7}, nil},
			{1, map[string]int64{"data-1": 7}, []string{"data-1"}},
		}},
		{"a heartbeat resets it", []look{
			{0, map[string]int64{"data-1": 7}, nil},
			{silence - 1, map[string]int64{"data-1": 7}, nil},
			{1, map[string]int64{"data-1": 8}, nil},
			{silence - 1, map[string]int64{"data-1": 8}, nil},
		}},
		{"an outage does not count", []look{
			{0, map[string]int64{"data-1": 7}, nil},
			{silence / 2, map[string]int64{"data-1": 7}, nil},
			{0, map[string]int64{"data-1": 7}, nil}, // the first answer after a minute without any
			{silence/2 - 1, map[string]int64{"data-1": 7}, nil},
		}},
		{"only those that are silent, in order", []look{
			{0, map[string]int64{"main-1": 1, "data-2": 2, "data-1": 3}, nil},
			{silence, map[string]int64{"main-1": 9, "data-2": 2, "data-1": 3}, []string{"data-1", "data-2"}},
			{1, map[string]int64{"main-1": 10}, nil},
		}},
		{"a node that returns has the full span", []look{
			{0, map[string]int64{"data-1": 7}, nil},
			{silence, map[string]int64{"data-1": 7}, []string{"data-1"}},
			{1, map[string]int64{}, nil},
			{silence, map[string]int64{"data-1": 9}, nil},
		}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			var s silences
			for i, l := range tc.looks {
				if diff := cmp.Diff(l.want, s.observe(l.answered, l.revisions)); diff != "" {
					t.Errorf("look %d (-want +got):\n%s", i+1, diff)
				}
			}
		})
	}
}

// TestReapWhileWritesAreRefused has a full etcd database, so no node can send heartbeats. All records must stay until
// the nodes had time to write again.
// askedKV notes whether the last read has asked a quorum.
type askedKV struct {
	clientv3.KV
	quorum bool
}

func (k *askedKV) Get(ctx context.Context, key string, opts ...clientv3.OpOption) (*clientv3.GetResponse, error) {
	k.quorum = !clientv3.OpGet(key, opts...).IsSerializable()
	return k.KV.Get(ctx, key, opts...)
}

func TestReapAsksAQuorumAboutLateNodes(t *testing.T) {
	t.Parallel()
	cli := etcdtest.Dial(t, etcdtest.Start(t))
	if _, err := cli.Put(t.Context(), NodeKey("data-1"), ""); err != nil {
		t.Fatal(err)
	}
	asked := &askedKV{KV: cli.KV}
	cli.KV = asked
	r, begun := reaper{etcd: cli}, time.Now()
	for still := time.Duration(0); still <= missed; still += reapInterval {
		behind := still == time.Second // the member that answers
		if behind {
			r.seen++
		}
		r.look(t.Context(), begun.Add(still))
		if want := still == 0 || behind || still > 3*time.Second; asked.quorum != want {
			t.Errorf("after %s, it has asked a quorum: %t", still, asked.quorum)
		}
	}
}

func TestReapWhileWritesAreRefused(t *testing.T) {
	t.Parallel()
	m := etcdtest.New(t, "main-1")
	m.Args = []string{"--quota-backend-bytes=8388608"}
	m.Start()
	m.WaitHealthy()
	cli, ctx := etcdtest.Dial(t, m), t.Context()
	if _, err := cli.Put(ctx, NodeKey("data-1"), `{"name":"data-1"}`); err != nil {
		t.Fatal(err)
	}
	r, now := reaper{etcd: cli, log: slog.New(slog.DiscardHandler)}, time.Now()
	look := func(span time.Duration) (known bool) {
		t.Helper()
		for end := now.Add(span); now.Before(end); now = now.Add(reapInterval) {
			r.look(ctx, now)
		}
		left, _, err := listRevisions(ctx, cli, NodesPrefix)
		if err != nil {
			t.Fatal(err)
		}
		return left["data-1"] != 0
	}
	if !look(missed) {
		t.Fatal("the record is gone before the node has missed two beats")
	}
	etcdtest.Fill(t, cli)
	if !look(time.Minute) {
		t.Fatal("the record is gone although its node could not write")
	}
	if _, err := cli.AlarmDisarm(ctx, &clientv3.AlarmMember{}); err != nil {
		t.Fatal(err)
	}
	if !look(silence - missed - reapInterval) {
		t.Error("the record is gone as soon as etcd takes writes again")
	}
	if look(silence) {
		t.Error("the record is there although its node is silent, and could write")
	}
}
