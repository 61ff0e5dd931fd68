package controller

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/test/poll"
	"devctl/test/size"
	"devctl/units"
)

func TestSnapshotDue(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		age            time.Duration
		taken, changed bool
		want           bool
	}{
		"nothing has changed":   {14 * time.Minute, true, false, false},
		"nothing, for too long": {15 * time.Minute, true, false, true},
		"a change":              {11 * time.Second, true, true, true},
		"a change, too soon":    {9 * time.Second, true, true, false},
		"a new leader":          {time.Second, false, true, true},
		"a change never done":   {15 * time.Minute, false, false, true},
		"a change not yet done": {time.Minute, false, false, false},
	} {
		if got := snapshotDue(tc.age, tc.taken, tc.changed); got != tc.want {
			t.Errorf("%s: %v, want %v", name, got, tc.want)
		}
	}
}

// TestSnapshots checks that a snapshot is taken as soon as the deployment runs, and whenever a client requests one.
func TestSnapshots(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 1)
	c.snapshots = snapshot.Dir(filepath.Join(t.TempDir(), "snapshots"))
	c.control(1, wholeRedis())
	cli := c.admin()
	d := testDeployment(2, 3)
	for _, n := range d.Nodes {
		cert := c.issue(n.Name, "devctl:main")
		if n.Role != api.RoleMain {
			cert, _ = c.join(n)
		}
		startAgent(t, c, n, cert)
	}
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: testSecrets}); err != nil {
		t.Fatal(err)
	}
	var kept []snapshot.Info
	poll.Until(t, "there is a snapshot", func() (err error) {
		if kept, err = c.snapshots.List(); err == nil && len(kept) == 0 {
			err = errors.New("there is no snapshot")
		}
		return err
	})
	found, err := snapshot.Check(filepath.Join(string(c.snapshots), snapshot.Data(kept[0].Name)))
	if err != nil || found.SHA256 != kept[0].SHA256 || kept[0].Revision == 0 {
		t.Errorf("the snapshot is %+v (%v), and was meant to be %+v", found, err, kept[0])
	}

	var arrived bytes.Buffer
	revision, err := cli.Snapshot(t.Context(), &arrived)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := snapshot.Write(filepath.Join(t.TempDir(), "snapshot.db"), bytes.NewReader(arrived.Bytes())); err != nil {
		t.Error(err)
	}
	if revision < kept[0].Revision {
		t.Errorf("the later snapshot is of revision %d, the earlier one of %d", revision, kept[0].Revision)
	}
	if !bytes.Contains(arrived.Bytes(), []byte(testSecrets[api.SecretStats])) {
		t.Error("the deployment's secrets are not in it")
	}

	c.grant("alice", api.Viewer)
	poll.Until(t, "a snapshot has the new access", func() (err error) {
		if kept, err = c.snapshots.List(); err == nil && kept[0].Revision <= revision {
			err = fmt.Errorf("the latest is of revision %d", kept[0].Revision)
		}
		return err
	})

	c.members[0].Stop()
	ctx, cancel := context.WithTimeout(t.Context(), 4*time.Second)
	defer cancel()
	if _, err := cli.Snapshot(ctx, &bytes.Buffer{}); err == nil || !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("without etcd a snapshot gives %v", err)
	}
}

// TestWhatCausesASnapshot checks that runs do not push out the snapshots of other changes, and that a volume does not wait.
func TestWhatCausesASnapshot(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	l := &leader{controller: &controller{etcd: c.etcd(c.issue("main-1", "devctl:main"))}}
	for _, tc := range []struct {
		key             string
		changed, urgent bool
	}{
		{discovery.DeploymentKey, true, false},
		{discovery.AssignmentKey("worker-1", "app-web-1.service"), true, false},
		{discovery.AssignmentKey("worker-1", units.RunName("tidy", "7")), false, false},
		{discovery.VolumeKey("data"), false, true},
	} {
		put, err := l.etcd.Put(t.Context(), tc.key, "{}")
		if err != nil {
			t.Fatal(err)
		}
		before := put.Header.Revision - 1
		if changed, urgent, err := l.changedAt(t.Context(), before); err != nil || changed > before != tc.changed || urgent > before != tc.urgent {
			t.Errorf("%s after revision %d: changed at %d, urgent at %d, %v", tc.key, before, changed, urgent, err)
		}
	}
}

// lastKeys remembers the keys that are stored next to the snapshots.
type lastKeys struct {
	Snapshots
	snapshot.Latest
}

func (l *lastKeys) SetLatest(keys snapshot.Latest) error {
	l.Latest = keys
	return nil
}

func TestLatestKeys(t *testing.T) {
	t.Parallel()
	s, place := wholeState(), &lastKeys{}
	l := &leader{controller: &controller{snapshots: place, keepers: kinds.Keepers(kind.Controller{})}}
	if err := l.saveLatest(s); err != nil || len(place.Values) != 1 || place.Values[kind.Backups.String()] == "" {
		t.Errorf("before the first server it stores %+v: %v", place.Latest, err)
	}
	s.secrets = map[string]string{api.SecretServers: "secret"}
	s.volumes = map[string]string{"cache_redis": "w", "cache_redis-12": "w", "shop_redis_data": "w", "my_shop_redis": "w"}
	for _, unit := range []string{"app-cache_redis-1", "sentinel", "services-proxy", "app-web-1"} {
		s.assignments = append(s.assignments, api.Assignment{Node: "w", Unit: unit + ".service"})
	}
	if err := l.saveLatest(s); err != nil {
		t.Fatal(err)
	}
	got := strings.ReplaceAll(strings.Join(slices.Sorted(maps.Keys(place.Values)), " "), "/devctl/v1/", "")
	want := "assignments/w/app-cache_redis-1.service assignments/w/sentinel.service assignments/w/services-proxy.service " +
		"backups secrets/app-_redis servers volumes/cache_redis volumes/cache_redis-12"
	if got != want || !json.Valid([]byte(place.Values[discovery.AssignmentKey("w", "sentinel.service")])) {
		t.Errorf("it stores %v, want %s", place.Values, want)
	}
}

func TestSnapshotProblem(t *testing.T) {
	t.Parallel()
	s := wholeState()
	kind.Backups.Set(s.values, api.BackupStatus{SnapshotProblem: "no room"})
	if got := new(controller).warnings(s, noon); !slices.Equal(got, []string{"etcd's last snapshot failed: no room"}) {
		t.Errorf("the problems are %q", got)
	}
}
