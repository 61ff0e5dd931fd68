package controller

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/etcd/snapshot"
	"devctl/test/poll"
	"devctl/test/size"
)

// TestSnapshots checks that a snapshot is taken as soon as the deployment runs, and whenever a client requests one.
func TestSnapshots(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 1)
	c.snapshots = snapshot.Dir(filepath.Join(t.TempDir(), "snapshots"))
	c.control(1, wholeRedis())
	cli := c.admin()
	d := controllertest.Deployment(2, 3)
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
