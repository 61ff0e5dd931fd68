package rollout

import (
	"slices"

	"devctl/api"
)

// started are the PostgreSQL servers that have had a primary during a deployment.
type started []string

// add notes those of a status, and reports whether one is new. Each counts once, so a server that keeps failing does not
// hold up the command forever.
func (s *started) add(st api.Status) (grew bool) {
	for _, server := range st.Postgres {
		if _, leads := server.Primary(); leads && !slices.Contains(*s, server.Name) {
			*s, grew = append(*s, server.Name), true
		}
	}
	return grew
}
