package rollout

import (
	"slices"

	"devctl/api"
)

// progress has the milestones that the stack has reached during a deployment. Each counts once, so something that keeps
// failing does not hold up the command forever.
type progress struct {
	reached map[string]bool
}

// add notes the milestones of a status, and reports whether one is new. Those of the first status are from before.
func (p *progress) add(st api.Status) (advanced bool) {
	first := p.reached == nil
	if first {
		p.reached = map[string]bool{}
	}
	for _, milestone := range slices.Concat(imageMilestones(st), shardMilestones(st), databaseMilestones(st)) {
		advanced = advanced || !p.reached[milestone]
		p.reached[milestone] = true
	}
	return advanced && !first
}

// logged returns the milestones that find sees in the logs of the chosen units.
func logged(st api.Status, chosen func(unit string) bool, find func(log string) []string) (milestones []string) {
	for _, n := range st.Nodes {
		for _, u := range n.Units {
			if !chosen(u.Name) {
				continue
			}
			for _, mark := range find(u.Message) {
				milestones = append(milestones, n.Name+" "+u.Name+" "+mark)
			}
		}
	}
	return milestones
}
