package databases

import (
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/units"
)

// withNewVolumes returns the first starts of a record, and those that an assignment begins because its volumes do not exist yet.
func withNewVolumes(s state.State, d state.Database, a api.Assignment, volume string) map[string]state.FirstStart {
	if setup := a.Instance.Setup; setup == nil || !slices.Contains(setup.Volumes, volume) || s.Volumes[volume] != "" {
		return d.FirstStarts
	}
	all := map[string]state.FirstStart{volume: {}}
	maps.Copy(all, d.FirstStarts)
	return all
}

// followFirstStarts returns a record after a look at the instances that fill its volumes.
func followFirstStarts(s state.State, d state.Database) state.Database {
	before := d.FirstStarts
	d.FirstStarts = map[string]state.FirstStart{}
	for volume, first := range before {
		if next, finished := follow(s, d.Service, volume, first); !finished && s.Volumes[volume] != "" {
			d.FirstStarts[volume] = next
		}
	}
	return d
}

// follow returns a first start after a look at its instance, and reports whether the volume is complete.
func follow(s state.State, service, volume string, first state.FirstStart) (_ state.FirstStart, finished bool) {
	a, runs := lists.Find(s.Assignments, func(a api.Assignment) bool {
		return a.Service == service && a.Instance.Mounts(volume) && !a.Once() && !units.IsHalted(a.Text)
	})
	unit := s.Units[a.Node][a.Unit]
	seen := unit.Setup
	hasBegun := !first.Started.IsZero()

	switch {
	case first.CutShort != "":
	case !runs && hasBegun:
		first.CutShort = service + " was stopped"
	case !runs, unit.Hash != a.Hash:
	case seen.Crash != "":
		first.CutShort = seen.Crash
	case hasBegun && !seen.Started.IsZero() && !seen.Started.Equal(first.Started):
		first.CutShort = service + " or its node was restarted"
	case unit.Ready() && !seen.Busy:
		return first, true
	case !hasBegun:
		first.Started = seen.Started
	}
	return first, false
}
