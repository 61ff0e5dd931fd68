package kinds

import (
	"context"
	"net/http"

	"devctl/api"
	"devctl/internal/kinds/maintenance/disruption"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/kinds/observability/logshipping"
)

// Objections says why an update or scaling may not take these nodes down now.
func Objections(st api.Status, nodes ...api.Identity) []string {
	return disruption.Stack{Status: st, Needs: Needs}.Objections(disruption.Update, nodes...)
}

// Primaries returns the databases whose primary should leave a node before it goes down.
func Primaries(d api.Target, current []api.Assignment, node api.Identity) []string {
	return patching.Primaries(d, current, node)
}

// HasUnsentLogs asks a node whether its machine has log lines that exist nowhere else. It may take a few seconds.
func HasUnsentLogs(ctx context.Context, agents http.RoundTripper, n api.NodeRecord) bool {
	return logshipping.Unsent(ctx, agents, n)
}

// LogsAreStuck reports whether waiting for these lines is unlikely to help.
func LogsAreStuck(n api.NodeRecord) bool { return logshipping.Stuck(n) }
