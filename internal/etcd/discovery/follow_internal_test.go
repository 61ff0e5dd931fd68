package discovery

import (
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/internal/etcd/discovery/etcdtest"
)

func TestRelistOnlyReadsValuesAfterAMissedChange(t *testing.T) {
	t.Parallel()
	cli := etcdtest.Dial(t, etcdtest.Start(t))
	var snap Snapshot
	for i, step := range []struct {
		missed clientv3.Op
		want   string // as the value of a
	}{
		{clientv3.OpPut("/p/a", "1"), "1"},
		{clientv3.OpPut("/elsewhere", ""), "kept"},
		{clientv3.OpPut("/p/a", "2"), "2"},
		{clientv3.OpPut("/p/b", ""), "2"},
		{clientv3.OpDelete("/p/b"), "2"},
	} {
		if _, err := cli.Do(t.Context(), step.missed); err != nil {
			t.Fatal(err)
		}
		now, err := relist(t.Context(), cli, "/p/", snap)
		if err != nil || string(now.Values["a"]) != step.want || now.Revision <= snap.Revision {
			t.Fatalf("step %d: got %+v, %v; want %s", i, now, err, step.want)
		}
		snap = now
		snap.Values["a"] = []byte("kept")
	}
}
