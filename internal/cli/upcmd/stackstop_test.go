package upcmd_test

import (
	"context"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/stacks"
)

func TestStackStop(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	var stopped []string
	w.Session.Host.Park = func(_ context.Context, stack string) error {
		stopped = append(stopped, stack)
		return nil
	}
	task := api.BackupTask{Begun: clitest.Time, Problem: "the disk is full"}
	ended, st := task, clitest.Status()
	ended.Ended = clitest.Time
	st.Backups = api.BackupStatus{Last: &api.Backup{}, Backup: &ended}
	w.Cluster.Statuses, w.Cluster.Task = []api.Status{st}, task
	w.Run("stack", "stop").Want(t, 1, "still runs", "the disk is full", "stack stop --no-backup")
	ended.Problem, w.Cluster.Statuses = "", nil
	w.Run("stack", "stop").Want(t, 1, "still runs", "the controllers do not respond", "stack stop --no-backup")
	w.Run("stack", "stop", "--no-backup").Want(t, 0, "devctl stack start")
	w.Cluster.Statuses = []api.Status{st}
	w.Run("stack", "stop").Want(t, 0, "Backed up stack", "devctl stack start")

	w.Write("stacks/Pulumi.aws.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	w.Run("-s", "aws", "stack", "stop").Want(t, 1, "only local stacks")
	w.Session.Host.Parked = func(context.Context, string) (bool, error) { return true, nil }
	w.Run("destroy", "--yes").Want(t, 1, "cannot take a last backup", "--no-backup")
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0)
	if got := strings.Join(stopped, " "); got != "local local" {
		t.Errorf("it has stopped %q", got)
	}
}
