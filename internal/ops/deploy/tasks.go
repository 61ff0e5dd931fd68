package deploy

import (
	"slices"

	"devctl/api"
	"devctl/internal/controller/state"
)

// dueTasks returns the tasks that the controllers run if the services after replace those before.
func dueTasks(before, after []api.Service, now api.Assigned) (names []string) {
	known := state.State{Worked: &state.Worked{Services: slices.Concat(before, now.Worked)}}
	for _, s := range after {
		if mark := state.SeedMark(s, now.Environments); mark != "" && now.Succeeded[s.Name] == mark {
			continue
		}
		if s.Trigger.Once() && !known.Succeeded(state.Runs{Succeeded: now.Succeeded}, s) {
			names = append(names, s.Name)
		}
	}
	return names
}
