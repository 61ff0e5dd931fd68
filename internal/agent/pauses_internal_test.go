package agent

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/base/filelock"
)

func TestUsersOfAVolumeWaitForItsBackup(t *testing.T) {
	t.Parallel()
	run, deploy := task{Kind: install, Unit: "app-tidy_run-7.service"}, task{Kind: stop, Unit: "app-web-1.service"}
	other := task{Kind: install, Unit: "app-wiki-1.service"}
	r := &reconciler{
		pausesDir: t.TempDir(),
		owned:     map[string]applied{deploy.Unit: {Mounted: []string{"db"}}},
		desired: map[string]api.Assignment{
			run.Unit:   {Instance: &api.Instance{Volumes: []string{"logs", "db"}}},
			other.Unit: {Instance: &api.Instance{Volumes: []string{"pages"}}},
		},
	}
	backup, err := os.Create(filepath.Join(r.pausesDir, "db"))
	if err != nil {
		t.Fatal(err)
	}
	defer backup.Close()

	left, release := r.awaitBackups([]task{run, deploy, other})
	if err := filelock.Try(backup); len(left) != 3 || !errors.Is(err, filelock.ErrHeld) {
		t.Errorf("before the backup, it does %v, and the backup's lock gives %v", left, err)
	}
	release()

	if err := filelock.Try(backup); err != nil {
		t.Fatal(err)
	}
	left, release = r.awaitBackups([]task{run, deploy, other})
	release()
	if !slices.Equal(left, []task{other}) {
		t.Errorf("during the backup, it does %v", left)
	}
}
