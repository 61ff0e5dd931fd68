package backupcmd_test

import (
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

func TestListShowsVerifications(t *testing.T) {
	t.Parallel()
	all, w := testBackups(), clitest.NewWorld(t)
	w.Session.Host.Backups = &clitest.FakeBackups{All: all}
	w.Cluster.Listed = []api.Backup{{Name: all[1].Name, Verification: api.Verification{Time: clitest.Time.Add(-3 * time.Hour)}}}
	clitest.WantWords(t, w.Run("backup", "list").Want(t, 0).Out, "VERIFIED", "never", "3h0m ago")

	w.Cluster.Listed[0].Verification.Damage = "a file is lost"
	clitest.WantWords(t, w.Run("backup", "list").Want(t, 0).Out, "damaged")
	clitest.WantWords(t, w.Run("backup", "list", "-o", "json").Want(t, 0).Out, "a file is lost")
}

func TestBackupVerify(t *testing.T) {
	t.Parallel()
	verified := func(b *api.BackupStatus, t *api.BackupTask) { b.Verify = t }
	task := api.BackupTask{Backup: "20261121T120000.000Z", Begun: clitest.Time}
	for problem, tc := range map[string]struct {
		code int
		want []string
	}{
		"":               {0, []string{"All files of backup 20261121T120000.000Z match their checksums."}},
		"a file is lost": {1, []string{"backup 20261121T120000.000Z: a file is lost", "take a full backup now"}},
	} {
		w, ended := clitest.NewWorld(t), task
		ended.Ended, ended.Problem = clitest.Time.Add(time.Second), problem
		w.Cluster.Task, w.Cluster.Statuses = task, during(verified, task, ended)
		w.Run("backup", "verify").Want(t, tc.code, tc.want...)
	}
}

func TestFullBackupWithAnOldDump(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Task = api.BackupTask{Ended: clitest.Time, Volumes: 1, OldDumps: "it has no new dump"}
	w.Run("backup", "create", "--full").Want(t, 0, "warning: it has no new dump")
	if !w.Cluster.Full {
		t.Error("it has not asked for a full backup")
	}
}
