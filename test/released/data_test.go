package released

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/rdb"
	"devctl/internal/clouds/driver"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/etcd/snapshot/amend"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/etcdrestore"
	"devctl/stacks"
	"devctl/test/program"
)

func TestBackups(t *testing.T) {
	eachRelease(t, first, func(t *testing.T, dir string) {
		store := backup.Dir(dir + "/home/backups/" + stack)
		all, err := store.List()
		if err != nil || len(all) != 1 {
			t.Fatalf("backups: %v, %v", all, err)
		}
		info := all[0]
		check(t, backup.Verify(t.Context(), store, info))
		var keys []string
		for n, file := range info.Files()[:len(info.Shards)+len(info.Servers)] {
			open := func() (io.ReadCloser, error) { return store.Open(t.Context(), info, n) }
			check(t, file.Check(backup.FileName(n), open))
			f, err := backup.OpenPlain(t.Context(), store, info, n, backups.KeysOf(dir+"/home", stack).Read)
			check(t, err)
			e, err := rdb.NewReader(f).Next()
			check(t, errors.Join(err, f.Close()))
			if keys = append(keys, string(e.Key)); !bytes.Contains(e.Payload, fmt.Appendf(nil, "value of %s", e.Key)) {
				t.Errorf("%s is %q", e.Key, e.Payload)
			}
		}
		if _, n := info.Server("cache"); n != 3 || info.Keys() != 4 || !slices.Equal(keys, []string{"b", "c", "a", "d"}) {
			t.Errorf("%+v has the keys %q", info, keys)
		}
		appendFields(t, backup.InfoObject(string(store), info.Name), `"shards": {}, "format": 99`)
		_, err = store.Find(t.Context(), info.Name)
		refused(t, err)
	})
}

// noVolume is a stack whose controllers have left no snapshots.
type noVolume struct{ driver.Restorer }

func (noVolume) Latest(context.Context, string) (*snapshot.Latest, error) { return nil, nil }

func TestSnapshots(t *testing.T) {
	eachRelease(t, "", func(t *testing.T, dir string) {
		spec, err := stacks.Parse("spec", read(t, dir+"/Pulumi.released.yaml"), stack)
		check(t, err)
		snapshots := etcdrestore.Snapshots{Spec: spec, Home: dir + "/home", Cloud: driver.Driver{Restorer: noVolume{}}}
		all, err := snapshots.List(t.Context())
		if err != nil || len(all) != 1 {
			t.Fatalf("snapshots: %v, %v", all, err)
		}
		file := all[0].Where
		checkKeys(t, file)

		// A restore creates the data of all members before it changes a machine.
		prepared := errors.New("the data is ready")
		restore := etcdrestore.Recovery{
			Snapshots: snapshots, Etcdutl: program.Built(t, "etcdutl"),
			Revive: func(context.Context, etcdrestore.EtcdData) (etcdrestore.Revived, error) { return nil, prepared },
		}
		if _, err := restore.Run(t.Context(), all[0]); !errors.Is(err, prepared) {
			t.Errorf("restore: %v", err)
		}
		check(t, amend.Replace(file, api.FormatKey, map[string]string{api.FormatKey: "99"}))
		newer, err := snapshots.Choose(t.Context(), file)
		check(t, err)
		_, err = restore.Run(t.Context(), newer)
		refused(t, err)
	})
}

// checkKeys checks that a snapshot's keys are where this devctl looks for them, and that its types lose none of their fields.
func checkKeys(t *testing.T, file string) {
	value := func(key string) []byte {
		text, err := amend.Value(file, key)
		check(t, err)
		return text
	}
	decode := func(key string, into any) {
		d := json.NewDecoder(bytes.NewReader(value(key)))
		d.DisallowUnknownFields()
		if err := d.Decode(into); err != nil {
			t.Fatalf("%s: %v", key, err)
		}
	}
	var d api.Deployment
	if decode(api.DeploymentKey, &d); d.Stack != stack || len(d.Nodes) != 8 || d.Redis.Shards != 3 {
		t.Errorf("deployment: %+v", d)
	}
	for node, unit := range map[string]string{"data-1": "redis-1.service", "worker-1": "haproxy.service", "worker-2": "keepalived.service"} {
		var a api.Assignment
		if decode(discovery.AssignmentKey(node, unit), &a); a.Unit != unit || a.Hash == "" || len(a.Files) == 0 {
			t.Errorf("assignment: %+v", a)
		}
		var r api.NodeRecord
		check(t, json.Unmarshal(value(discovery.NodeKey(node)), &r))
		if r.Name != node {
			t.Errorf("the record of %s: %+v", node, r)
		}
	}
	if got := value(discovery.SecretKey(api.SecretRedisApp)); string(got) != password {
		t.Errorf("the password is %q", got)
	}
	if len(d.Services) > 0 && !bytes.HasPrefix(value(discovery.VolumeKey("data")), []byte("worker-")) {
		t.Error("the volume has no node")
	}
}
