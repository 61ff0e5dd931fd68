package rollout

import "devctl/api"

// databaseMilestones returns which databases have started.
func databaseMilestones(st api.Status) (milestones []string) {
	for _, server := range st.Postgres {
		if _, leads := server.Primary(); leads {
			milestones = append(milestones, server.Name+" has a primary")
		}
	}
	return milestones
}
