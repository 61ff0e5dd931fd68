package install

import (
	"os"
	"slices"
	"strings"
	"testing"

	"devctl/units"
)

func TestStandDownKeepsTheFiles(t *testing.T) {
	t.Parallel()
	m, stopped := newMachine(t)
	must(t, m.Install(t.Context(), Node, first.config(t)))
	must(t, os.WriteFile(m.path(OwnerFile), []byte("STACK=prod\nMACHINE=m1\n"), 0o644))
	m.add(t, units.UpdateWindowFile, "")
	*stopped = nil
	must(t, m.StandDown(t.Context()))
	if got := *stopped; got[0] != units.AgentName || !slices.Contains(got, units.EtcdName) {
		t.Errorf("it has stopped %v", got)
	}
	if owner, err := os.ReadFile(m.path(OwnerFile)); !strings.Contains(string(owner), "\nMACHINE=replaced-m1\n") {
		t.Errorf("the owner is %q: %v", owner, err)
	}
	if m.exists(units.UpdateWindowFile) {
		t.Error("it still waits for the stack's window")
	}
	if !m.exists(unitFile(units.EtcdName)) {
		t.Error("it has deleted a unit, which an uninstall would then not stop")
	}
}
