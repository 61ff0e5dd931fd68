package cloudcmd_test

import (
	"encoding/json"
	"errors"
	"testing"

	"devctl/internal/backup"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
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

func TestDestroyNeedsNoBackupWithoutMachines(t *testing.T) {
	w, _ := newWorld(t, stacks.ProviderAWS, backups)
	w.Cluster.Statuses = nil
	w.Env.Present = true
	w.State.Present = true
	network := engine.Resource{Type: "aws:ec2/vpc:Vpc", Name: "network"}

	for _, left := range []string{"aws:autoscaling/group:Group", "aws:ebs/volume:Volume"} {
		w.State.KnownResources = []engine.Resource{network, {Type: left, Name: "data-1"}}
		w.Run("destroy", "--yes").Want(t, 1, "may have data", "the controllers do not respond")
	}

	w.State.KnownResources = []engine.Resource{network}
	w.Run("destroy", "--yes").Want(t, 0, "Removed stack prod")
}

func TestAnUnusedBackupStopsNoUp(t *testing.T) {
	w, a := newWorld(t, stacks.ProviderAWS, "")
	writeOwnSpec(w, backups+"  devctl:state: {backend: 'file://"+t.TempDir()+"'}\n")
	w.Run("cloud", "setup", "--yes").Want(t, 0)
	w.Env.Outputs = nil
	w.Env.Fail = errors.New("the update has started")

	for unused, want := range map[bool]string{false: "of an earlier stack", true: "the update has started"} {
		name := backup.Name(clitest.Time)
		info, _ := json.Marshal(backup.Info{Name: name, Time: clitest.Time, Unused: unused})
		a.put(t, "shop-backups", "prod/"+backup.InfoDir+"/"+name+".json", string(info))
		w.Run("up", "--yes").Want(t, 1, want)
	}
}

func TestDestroyListsWhatStays(t *testing.T) {
	for provider, want := range map[string][]string{
		stacks.ProviderAWS: {
			"aws s3 rm --recursive s3://shop-backups/prod/`", "aws s3 rb --force s3://shop-state`", "the role for CI",
			"KMS key alias/shop, which the backups need: $1 a month", "schedule-key-deletion --key-id ID --region eu-central-1",
		},
		stacks.ProviderDigitalOcean: {"$5 a month", "prod/ --endpoint-url https://fra1.digitaloceanspaces.com", "SSH keys"},
	} {
		w, _ := newWorld(t, provider, map[string]string{stacks.ProviderAWS: shared, stacks.ProviderDigitalOcean: backups}[provider])
		w.Environ["DIGITALOCEAN_TOKEN"] = "token"
		w.Fake.Sweeper = func(_, _ string) driver.Sweeper { return dodriver.Sweeper{Machines: &clitest.FakeDroplets{}} }
		w.Env.Present = true
		w.Run("destroy", "--yes", "--no-backup").Want(t, 0, append(want, "Removed stack prod.")...)
	}
}
