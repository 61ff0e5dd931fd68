package controller

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/controller/controllertest"
	"devctl/test/poll"
	"devctl/test/size"
)

// discardRedis deletes a Redis server of a simulated agent, which has no data to save.
func discardRedis(ctx context.Context, cli *api.Client, name string) error {
	_, err := cli.Drop(ctx, api.DropRequest{DropSubject: api.DropRedis.Named(name), NoBackup: true})
	return err
}

// awaitDrop returns the drop of a subject when it has ended.
func awaitDrop(t *testing.T, cli *api.Client, subject api.DropSubject) (drop api.Drop) {
	t.Helper()
	poll.Until(t, "the drop has ended", func() error {
		all, err := cli.Drops(t.Context())
		at := slices.IndexFunc(all, func(d api.Drop) bool { return d.DropSubject == subject })
		if at < 0 || all[at].Running() {
			return fmt.Errorf("the drops are %+v (%v)", all, err)
		}
		drop = all[at]
		return nil
	})
	return drop
}

// TestAClosedStackLosesNoWrite closes a stack with a service and a real Redis, under a steady writer.
func TestAClosedStackLosesNoWrite(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	s := startDataStack(t)
	cli := s.admin()
	closeStack := func() api.Drop {
		t.Helper()
		if _, err := cli.Drop(t.Context(), api.DropRequest{DropSubject: api.WholeStack}); err != nil {
			t.Fatal(err)
		}
		return awaitDrop(t, cli, api.WholeStack)
	}

	_, err := s.grant("alice", api.Operator).Drop(t.Context(), api.DropRequest{DropSubject: api.WholeStack})
	if !controllertest.Refused(err, http.StatusForbidden, "admin") {
		t.Errorf("an operator who closes the stack gets %v", err)
	}

	s.store.beforeFinish.Store(new(func() { damageFiles(t, s.store.Dir) }))
	if drop := closeStack(); drop.Step != api.DropFailed || !strings.Contains(drop.Problem, "check the saved data") {
		t.Fatalf("with a damaged backup, the drop is %+v", drop)
	}
	s.awaitOpen(t)

	drop := closeStack()
	if drop.Step != api.DropDone || s.webRuns() {
		t.Fatalf("the drop is %+v, and the service runs: %t", drop, s.webRuns())
	}
	if err := s.deploy(); !controllertest.Refused(err, http.StatusConflict, "closed for its last backup") {
		t.Errorf("a deployment to the closed stack gets %v", err)
	}
	eventuallyStatus(t, cli, func(st api.Status) error {
		if len(st.Conditions.With(api.CodeStackClosed)) == 0 {
			return errors.New("the status does not say that the stack is closed")
		}
		return nil
	})
	saved, err := s.store.Find(t.Context(), drop.Backup)
	if err != nil || saved.Keys() != s.acknowledged.Load() || len(saved.Stopped) > 0 {
		t.Errorf("of %d acknowledged writes, the backup is %+v (%v)", s.acknowledged.Load(), saved, err)
	}

	if _, err := cli.CancelBackup(t.Context()); err != nil {
		t.Fatal(err)
	}
	s.awaitOpen(t)
}

// damageFiles changes a byte in the first file of each backup.
func damageFiles(t *testing.T, dir backup.Dir) {
	files, _ := filepath.Glob(filepath.Join(string(dir), "*", backup.FileName(0))) // the pattern is valid
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err == nil {
			data[len(data)-1]++
			err = os.WriteFile(file, data, 0o600)
		}
		if err != nil {
			t.Error(err)
		}
	}
}

// A simulated agent runs no Redis, so no backup of its server succeeds.
func TestARedisServerStaysWithoutABackup(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.backups = backup.Dir(t.TempDir())
	c.control(1, nil)
	cli := c.admin()
	d := controllertest.Deployment(1, 0)
	d.Redis = api.RedisSpec{}
	d.Endpoint = api.EndpointSpec{}
	d.Balancer.Instances = 0
	d.Nodes = d.Nodes[1:]
	d.Nodes[0].Address = "127.0.0.99"
	cert, _ := c.join(d.Nodes[0])
	startAgent(t, c, d.Nodes[0], cert)
	if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d}); err != nil {
		t.Fatal(err)
	}
	if _, err := cli.CreateRedis(t.Context(), api.RedisServerRequest{Name: "cache", Memory: 64 << 20}); err != nil {
		t.Fatal(err)
	}

	awaitPort := func(open bool) {
		t.Helper()
		poll.Until(t, fmt.Sprint("the server's port is open: ", open), func() error {
			now, err := cli.Assignments(t.Context())
			if err != nil || len(now.Servers) != 1 || now.Servers[0].Deleted || len(now.Volumes) == 0 {
				return fmt.Errorf("the servers are %+v (%v)", now.Servers, err)
			}
			leads := func(f api.File) bool {
				return strings.Contains(f.Content, fmt.Sprintf("port%d 127.0.0.99:", now.Servers[0].Port))
			}
			if slices.ContainsFunc(now.Assignments, func(a api.Assignment) bool { return slices.ContainsFunc(a.Files, leads) }) != open {
				return errors.New("the proxy has not changed")
			}
			return nil
		})
	}
	awaitPort(true)

	if err := c.grant("alice", api.Operator).DeleteRedis(t.Context(), "cache"); err != nil {
		t.Fatal(err)
	}
	awaitPort(false)
	if _, err := cli.CancelBackup(t.Context()); err != nil {
		t.Fatal(err)
	}
	if drop := awaitDrop(t, cli, api.DropRedis.Named("cache")); drop.Step != api.DropFailed {
		t.Errorf("the cancelled drop is %+v", drop)
	}
	awaitPort(true)

	if err := cli.DeleteRedis(t.Context(), "cache"); err != nil {
		t.Fatal(err)
	}
	if err := discardRedis(t.Context(), cli, "cache"); err != nil {
		t.Fatal(err)
	}
	if drop := awaitDrop(t, cli, api.DropRedis.Named("cache")); drop.Step != api.DropDone {
		t.Errorf("after a deletion without a backup, the drop is %+v", drop)
	}
}

func TestOnlyAStackWhoseServicesFailedIsUnused(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1)
	c.backups = backup.Dir(t.TempDir())
	c.control(1, nil)
	cli := c.admin()
	d := controllertest.Deployment(1, 0)
	d.Redis = api.RedisSpec{}
	d.Endpoint = api.EndpointSpec{}
	d.Balancer.Instances = 0
	d.Nodes = d.Nodes[1:]
	cert, _ := c.join(d.Nodes[0])
	agent := startAgent(t, c, d.Nodes[0], cert)
	agent.broken["app-crash-1.service"] = "exit status 1"

	for _, step := range []struct {
		service string
		fails   bool
	}{{}, {service: "crash", fails: true}, {service: "web"}} {
		if step.service != "" {
			d.Services = []api.Service{{Name: step.service, Image: "image:1", Instances: 1, Patience: 1}}
		}
		if _, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d}); err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the deployment has ended", func() error {
			st, err := cli.Status(t.Context())
			now, unknown := cli.Assignments(t.Context())
			rolledBack := len(st.Conditions.With(api.CodeRolledBack)) > 0
			if !st.Settled || rolledBack != step.fails || !step.fails && len(now.Worked) != len(d.Services) {
				return fmt.Errorf("the problems are %q (%v)", st.Problems, errors.Join(err, unknown))
			}
			return nil
		})

		drop, err := cli.Drop(t.Context(), api.DropRequest{DropSubject: api.WholeStack})
		if err != nil || drop.Unused != step.fails {
			t.Errorf("after the deployment of %q, the drop is %+v (%v)", step.service, drop, err)
		}
		if _, err := cli.CancelBackup(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
}
