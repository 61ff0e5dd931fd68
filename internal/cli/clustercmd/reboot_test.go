package clustercmd_test

import (
	"testing"

	"devctl/internal/cli/clitest"
)

func TestRebootAsksBeforeDowntime(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Downtime = map[string][]string{"main-2": {"service db has a volume there that is not replicated"}}
	w.Cluster.Outcome.Done = []string{"main-1 has rebooted"}
	for _, args := range [][]string{{"reboot"}, {"reboot", "main-2"}} {
		w.Run(args...).Want(t, 2, "main-2: service db has a volume", "--yes")
	}
	if len(w.Cluster.Maintenances) > 0 {
		t.Fatalf("it has started without a confirmation: %+v", w.Cluster.Maintenances)
	}
	w.Run("reboot", "main-1").Want(t, 0, "main-1 has rebooted")
	w.Run("reboot", "--update", "--yes").Want(t, 0)
	if got := w.Cluster.Maintenances; len(got) != 2 || len(got[0].Servers) != 1 || got[0].Update || !got[1].Update {
		t.Errorf("the requests are %+v", got)
	}
}

func TestRebootThatStops(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Outcome.Problem = "main-1 has not come back"
	w.Run("reboot").Want(t, 1, "touches no other server: main-1 has not come back")
	w.Run("reboot", "--cancel", "main-1").Want(t, 2, "--cancel takes neither")
	w.Run("reboot", "--cancel").Want(t, 0)
	if !w.Cluster.Cancelled {
		t.Error("--cancel has not reached the controllers")
	}
}
