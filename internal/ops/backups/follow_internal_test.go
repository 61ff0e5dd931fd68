package backups

import (
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/internal/ops/opstest"
)

// waits also logs what a step waits for.
type waits struct{ *opstest.Log }

func (w waits) Wait(what string) { w.Say("waiting for %s", what) }

func TestBackupSaysWhatItWaitsFor(t *testing.T) {
	t.Parallel()
	begun := time.Now()
	status := func(task api.BackupTask) api.Status {
		task.Begun = begun
		return api.Status{Backups: api.BackupStatus{Backup: &task}}
	}
	statuses := slices.Repeat([]api.Status{status(api.BackupTask{})}, ops.HealTell)
	statuses = append(statuses, status(api.BackupTask{Problem: "nothing was saved"}), status(api.BackupTask{Keys: 1, Of: 2}),
		status(api.BackupTask{Ended: begun, Keys: 2, Of: 2}))
	s, shown := opstest.StackOf(&opstest.Controllers{Statuses: statuses})
	s.Show = waits{shown}
	if _, err := followBackup(t.Context(), s, time.Hour, api.BackupTask{Begun: begun}); err != nil {
		t.Fatal(err)
	}
	want := []string{
		"Backing up stack local", "waiting for the leading controller", "waiting for the data to be copied",
		"Backing up stack local: waiting until it is complete",
		"waiting for the next try (nothing was saved)", "waiting for 1 of 2 keys", "Backed up stack local",
	}
	if got := slices.Compact(*shown); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
