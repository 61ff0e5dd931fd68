package cloudcmd_test

import (
	"encoding/json"
	"testing"

	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
	"devctl/stacks"
)

func TestDestroyOnlyPromisesBackupsThatExist(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, backups)
	says := func(want string) {
		t.Helper()
		w.Env.Present = true
		w.Run("destroy", "--yes", "--no-backup").Want(t, 0, want)
	}
	says("If it has backups, they stay in s3://shop-backups/prod")

	w.Run("cloud", "setup", "--yes").Want(t, 0)
	says("There is no backup of the whole stack")

	name := backup.Name(clitest.Time)
	info, _ := json.Marshal(backup.Info{Name: name, Time: clitest.Time})
	a.put(t, "shop-backups", "prod/"+backup.InfoDir+"/"+name+".json", string(info))
	says("recover creates the stack again with their data")
}
