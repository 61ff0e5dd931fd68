package backupcmd_test

import (
	"bytes"
	"context"
	"errors"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/etcd/snapshot/amend"
	"devctl/internal/ops/remote"
	"devctl/stacks"
)

// bucket returns a folder on a test server, as controllers use it. serve gives this server to all clouds of a world.
func bucket(t *testing.T, folder string) (_ s3store.Backups, _ s3store.Snapshots, serve func(*clitest.World)) {
	server := httptest.NewServer(gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server())
	t.Cleanup(server.Close)
	client := digitalocean.Spaces("fra1", "id", "secret")
	client.Endpoint = func(string) string { return server.URL }
	connect := func(context.Context) (aws.Client, error) { return client, nil }
	return s3store.Backups{Connect: connect, Folder: folder}, s3store.Snapshots{Connect: connect, Folder: folder}, func(w *clitest.World) {
		usual := w.Fake.Driver
		w.Fake.Driver = func(provider string) driver.Driver {
			d := usual(provider)
			if d.Folder != nil {
				d.Folder = func(_ context.Context, _, folder string) (driver.BucketBackups, driver.BucketSnapshots, error) {
					return s3store.Backups{Connect: connect, Folder: folder}, s3store.Snapshots{Connect: connect, Folder: folder}, nil
				}
				d.Backups, d.Snapshots = d.Folder.Backups, d.Folder.Snapshots
			}
			return d
		}
	}
}

type filledSlots struct{ driver.Slots }

func (filledSlots) Machine(_ context.Context, node api.Identity) (id, state string, err error) {
	return "i-" + node.Name, "InService", nil
}

// TestRestoreOnACloud runs the scripts of a restore in a folder for each main node. Only main-1 still has data.
func TestRestoreOnACloud(t *testing.T) {
	t.Parallel()
	t.Run("plain", func(t *testing.T) { restoreOnACloud(t, nil) })
	t.Run("encrypted", func(t *testing.T) { restoreOnACloud(t, func(context.Context) (string, error) { return lostKey, nil }) })
}

func restoreOnACloud(t *testing.T, key func(context.Context) (string, error)) {
	w, f, _ := restoreWorld(t)
	w.Write("stacks/Pulumi.local.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	_, kept, serve := bucket(t, w.Spec("local").SnapshotFolder())
	serve(w)
	kept.Key = key
	if keys, err := kept.Latest(t.Context(), nil); keys != nil || err != nil {
		t.Fatalf("an empty bucket has the keys %v, %v", keys, err)
	}
	_, err := kept.Add(t.Context(), clitest.Time, 7, bytes.NewReader(f.content))
	if err := errors.Join(err, kept.PutLatest(t.Context(), snapshot.Latest{Pattern: "^servers$", Values: map[string]string{"servers": "newer"}})); err != nil {
		t.Fatal(err)
	}
	w.Write("i-main-1/member/db", "old")
	booting, etcd := true, "active"
	w.Fake.Slots = func(context.Context, *stacks.Spec) (driver.Slots, error) { return filledSlots{}, nil }
	w.Fake.SSH = func(ctx context.Context, s remote.Session, argv []string) (int, error) {
		if s.ID == "i-main-2" && booting {
			booting = false
			return 0, remote.ErrSSH
		}
		standIns := `sync() { :; }; systemctl() { [ $1 = is-active ] && echo ` + etcd + ` || printf '%s ' $1 >>calls; }; `
		cmd := exec.CommandContext(ctx, argv[0], argv[1], standIns+argv[2], argv[3], s.ID)
		cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = w.Dir, s.Stdin, s.Stdout, s.Stderr
		return 0, cmd.Run()
	}
	if key != nil {
		w.Run("etcd", "snapshot", "restore", "--latest", "--yes", "--force", "local").Want(t, 1, "find its key", "backup-keys/local/")
		w.Write("lost.key", lostKey)
		if err := keysOf(t, w).Import(filepath.Join(w.Dir, "lost.key")); err != nil {
			t.Fatal(err)
		}
	}
	w.Run("etcd", "snapshot", "restore", "--latest", "--yes").Want(t, 1, "is not lost: etcd runs on 3 of 3 main nodes")

	etcd, w.Cluster.Failures = "activating", []error{errors.New("nobody answers")}
	w.Run("etcd", "snapshot", "restore", "--latest", "--yes").Want(t, 0, "Restored the main nodes of stack local")
	if calls, _ := os.ReadFile(filepath.Join(w.Dir, "calls")); string(calls) != strings.Repeat("stop ", 3)+strings.Repeat("restart ", 3) {
		t.Errorf("systemd got: %s", calls)
	}
	for _, machine := range []string{"i-main-1", "i-main-2", "i-main-3"} {
		if got, err := amend.Value(filepath.Join(w.Dir, machine, "member/db"), "servers"); string(got) != "newer" {
			t.Errorf("%s has the servers %q, %v", machine, got, err)
		}
	}
	if old, _ := filepath.Glob(filepath.Join(w.Dir, "i-main-?.*/member/db")); len(old) != 1 {
		t.Errorf("the old data is in %v", old)
	}
	w.Run("etcd", "snapshot", "restore", "--latest", "--yes").Want(t, 1, "a quorum of its main nodes answers")
}
