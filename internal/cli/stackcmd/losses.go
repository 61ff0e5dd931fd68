package stackcmd

import (
	"devctl/api/facts"
	"devctl/internal/cli/output"
	"devctl/stacks"
)

// describeLosses says what the loss of each machine means for a cloud stack.
func describeLosses(spec *stacks.Spec) []string {
	if !spec.Facts().Rented {
		return nil
	}
	nodes, slots := spec.Nodes, facts.Of(spec.Provider).Slots
	g := output.NewGrid()
	row := func(role string, count int, automatic bool, alone, withOthers string) {
		effect, repair := withOthers, "`devctl up` replaces it"
		if count == 1 {
			effect = alone
		}
		if automatic {
			repair = "it is replaced automatically"
		}
		if count > 0 {
			g.Row("  "+role, effect+"; "+repair)
		}
	}
	row("main", nodes.Main.Count, slots || spec.ManagesMachines() && nodes.Main.Count > 1,
		"the app runs on, without deployments, logins and backups", "the others take over")
	row("worker", nodes.Worker.Min, true, "the app is down", "another one takes over")
	row("data", nodes.Data.Count, slots || spec.ManagesMachines(),
		"databases and volumes are down, but keep their data", "databases fail over, and its volumes wait")
	lines := append([]string{"", "If a machine is lost:"}, g.Lines()...)
	if nodes.Main.Count == 1 {
		lines = append(lines, "--size ha keeps serving, except from plain volumes. This stack can grow to that later: see `devctl docs cloud-sizes`.")
	}
	return lines
}
