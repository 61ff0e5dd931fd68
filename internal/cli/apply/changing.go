package apply

import (
	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/view"
)

// changing finds the services that a rollout works on or waits for. The others get no line.
type changing struct {
	first map[string]string // the progress of each service in the first status that had it
	shown map[string]bool
}

func newChanging() changing {
	return changing{first: map[string]string{}, shown: map[string]bool{}}
}

// only returns a status without the services that have been complete and the same all the time.
func (c changing) only(st api.Status) api.Status {
	st.Services = lists.Filter(st.Services, func(s api.ServiceStatus) bool {
		progress := view.ServiceProgress(s)
		if _, known := c.first[s.Name]; !known {
			c.first[s.Name] = progress
		}

		if !isComplete(s) || progress != c.first[s.Name] {
			c.shown[s.Name] = true
		}
		return c.shown[s.Name]
	})
	return st
}

// isComplete reports whether a service runs as it should, or is a task that need not run now.
func isComplete(s api.ServiceStatus) bool {
	if s.Trigger != nil {
		return s.Done || s.Stopped || !s.Trigger.Once()
	}
	return s.Ready == s.Instances && s.Outdated == 0 && s.Pending == nil
}
