package rollout

import (
	"devctl/api"
	"devctl/internal/postgres"
)

// databaseMilestones returns which databases have started, and how much data their members have got while they start.
func databaseMilestones(st api.Status) (milestones []string) {
	for _, server := range st.Postgres {
		if _, leads := server.Primary(); leads {
			milestones = append(milestones, server.Name+" has a primary")
		}
	}
	return append(milestones, logged(st, api.IsPostgres, postgres.Grown)...)
}
