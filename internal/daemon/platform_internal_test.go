package daemon

import (
	"fmt"
	"testing"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/controller"
)

func TestNewCloud(t *testing.T) {
	t.Parallel()
	for _, platform := range append(facts.Names(), "", "local") {
		want := platform != "" && platform != "local"
		if got, err := newCloud(from(map[string]string{keyPlatform: platform})); (got != nil) != want || err != nil {
			t.Errorf("%q: %v, %v", platform, got, err)
		}
	}
	if _, err := newCloud(from(map[string]string{keyPlatform: "azure"})); err == nil || err.Error() != `DEVCTL_PLATFORM: unknown cloud "azure"` {
		t.Errorf("error = %v", err)
	}
}

// TestEquip checks a controller's snapshots, backups without a bucket, workers, machines and spares.
func TestEquip(t *testing.T) {
	t.Parallel()
	const local = "snapshot.Dir backup.Remote <nil> <nil> daemon.sparesFile"
	for platform, want := range map[string]string{
		"": local, "local": local,
		"aws":          "s3store.Snapshots <nil> awsnode.scalingGroup awsnode.scalingGroups awsnode.scalingGroups",
		"digitalocean": "<nil> <nil> <nil> <nil> <nil>",
	} {
		var c controller.Config
		if err := equip(&c, from(map[string]string{keyPlatform: platform, keyRegistry: "s3://machines/registry"})); err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprintf("%T %T %T %T %T", c.Snapshots, c.Backups(api.BackupSpec{}), c.Workers, c.Machines, c.Spares); got != want {
			t.Errorf("on %q it has %s, want %s", platform, got, want)
		}
	}
}
