package patching

import (
	"strings"
	"testing"
	"time"

	"devctl/api"
)

var sunday = time.Date(2027, 1, 3, 3, 0, 0, 0, time.UTC)

// turnAt returns the turn of main-1 at a step, and facts on which nothing has happened yet.
func turnAt(step api.MaintenanceStep) (api.Maintenance, facts) {
	m := api.Maintenance{ID: "m", Update: true, Scheduled: true, Queue: []string{"main-1", "main-2"}, Step: step, Since: sunday, Machine: "one", Boot: "old"}
	server := api.NodeRecord{Name: "main-1", ID: "one", System: api.System{Boot: "old"}}
	return m, facts{now: sunday.Add(time.Minute), timeout: 20 * time.Minute, server: server}
}

func TestNext(t *testing.T) {
	t.Parallel()
	type change = func(*api.Maintenance, *facts)
	late := func(_ *api.Maintenance, f *facts) { f.now = f.now.Add(time.Hour) }
	degraded := func(_ *api.Maintenance, f *facts) { f.problems = []string{"a copy is behind"} }
	byUser := func(m *api.Maintenance, _ *facts) { m.Scheduled = false }
	installed := func(_ *api.Maintenance, f *facts) { f.server.System.Installed = "m" }
	due := func(_ *api.Maintenance, f *facts) { f.server.System.RebootDue = sunday }
	alone := func(_ *api.Maintenance, f *facts) { f.downtime = []string{"it is alone"} }
	stuck := func(_ *api.Maintenance, f *facts) { f.stuck = []string{"web is partly broken"} }
	silent := func(_ *api.Maintenance, f *facts) { f.server = api.NodeRecord{} }
	booted := func(_ *api.Maintenance, f *facts) { f.server.System.Boot = "new" }
	holding := func(_ *api.Maintenance, f *facts) { f.pendingHandovers = []string{"web has not moved"} }
	for name, c := range map[string]struct {
		step    api.MaintenanceStep
		changes []change
		want    string // the server and its step, or the start of the problem
	}{
		"a turn begins":                 {api.StepWait, nil, "main-1 install"},
		"a plain reboot":                {api.StepWait, []change{func(m *api.Maintenance, _ *facts) { m.Update = false }}, "main-1 leave"},
		"a window waits while degraded": {api.StepWait, []change{degraded, late}, "main-1 wait"},
		"a user does not wait long":     {api.StepWait, []change{degraded, byUser, late}, "main-1 was not touched"},
		"the window closes":             {api.StepWait, []change{func(_ *api.Maintenance, f *facts) { f.windowClosed = true }}, "the window has closed"},
		"its agent has just started":    {api.StepWait, []change{func(_ *api.Maintenance, f *facts) { f.server.System.Boot = "" }}, "main-1 wait"},
		"apt runs":                      {api.StepInstall, []change{due}, "main-1 install"},
		"apt hangs":                     {api.StepInstall, []change{late}, "main-1 has not installed"},
		"apt fails":                     {api.StepInstall, []change{installed, func(_ *api.Maintenance, f *facts) { f.server.System.Failure = "E: full" }}, "main-1 cannot install"},
		"no reboot is due":              {api.StepInstall, []change{installed}, "main-2 wait"},
		"a source is dead":              {api.StepInstall, []change{installed, func(_ *api.Maintenance, f *facts) { f.server.System.FailedSources = "a" }}, "main-2 wait"},
		"a reboot is due":               {api.StepInstall, []change{installed, due}, "main-1 leave"},
		"downtime is not allowed":       {api.StepInstall, []change{installed, due, alone}, "main-2 wait"},
		"the spec allows downtime":      {api.StepInstall, []change{installed, due, alone, func(_ *api.Maintenance, f *facts) { f.downtimeAllowed = true }}, "main-1 leave"},
		"the user has confirmed it":     {api.StepInstall, []change{installed, due, alone, byUser}, "main-1 leave"},
		"a service is stuck":            {api.StepInstall, []change{installed, due, stuck}, "main-2 wait"},
		"a service gets stuck":          {api.StepLeave, []change{stuck}, "main-2 wait"},
		"a user waits for a stuck one":  {api.StepLeave, []change{stuck, holding, byUser}, "main-1 leave"},
		"a service moves":               {api.StepLeave, []change{holding}, "main-1 leave"},
		"another server fails":          {api.StepLeave, []change{degraded}, "main-1 leave"},
		"a service cannot move":         {api.StepLeave, []change{holding, late}, "main-1 was not rebooted"},
		"all has moved":                 {api.StepLeave, nil, "main-1 reboot"},
		"it still runs":                 {api.StepReboot, nil, "main-1 reboot"},
		"another server fails first":    {api.StepReboot, []change{degraded, late}, "main-1 was not rebooted: after 20m0s, a copy"},
		"it boots":                      {api.StepReboot, []change{silent}, "main-1 reboot"},
		"it does not return":            {api.StepReboot, []change{silent, late}, "main-1 has not come back"},
		"its proxy starts":              {api.StepReboot, []change{booted, func(_ *api.Maintenance, f *facts) { f.unreadyUnits = []string{"proxy"} }}, "main-1 reboot"},
		"it is back":                    {api.StepReboot, []change{booted}, "main-1 return"},
		"it is replaced":                {api.StepReboot, []change{func(_ *api.Maintenance, f *facts) { f.server.ID = "two" }}, "main-1 return"},
		"it is removed":                 {api.StepReboot, []change{silent, func(_ *api.Maintenance, f *facts) { f.removed = true }}, "main-2 wait"},
		"a copy catches up":             {api.StepReturn, []change{degraded}, "main-1 return"},
		"a copy stays behind":           {api.StepReturn, []change{degraded, late}, "the stack is not healthy after"},
		"all is in sync":                {api.StepReturn, []change{func(_ *api.Maintenance, f *facts) { f.stable = true }}, "main-2 wait"},
	} {
		m, f := turnAt(c.step)
		for _, change := range c.changes {
			change(&m, &f)
		}
		m = next(m, f)
		got := m.Server() + " " + string(m.Step)
		if m.Problem != "" {
			got = m.Problem
		}
		if !strings.HasPrefix(got, c.want) || m.Problem != "" && (m.Server() != "" || m.Resting() != "") {
			t.Errorf("%s: got %q with the turn of %q, want %q", name, got, m.Server(), c.want)
		}
	}
}

func TestADeadSecuritySourceFailsAfterTheLastTurn(t *testing.T) {
	t.Parallel()
	m, f := turnAt(api.StepInstall)
	dead := listing{failed: []string{"a b", "c d", "e f", "http://z.test trixie-security"}}
	f.server.System.SystemUpdates = api.SystemUpdates{Installed: "m", FailedSources: dead.summary()}
	m = next(m, f)
	if m.Server() != "main-2" || m.Problem != "" {
		t.Fatalf("after the first turn: %+v", m)
	}

	f.server.System.FailedSources = ""
	m = next(next(m, f), f)
	if want := "no source of security updates has responded to main-1"; m.Server() != "" || m.Problem != want {
		t.Errorf("the maintenance ends as %+v, want the problem %q", m, want)
	}
}
