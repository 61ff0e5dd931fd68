package deploy

import (
	"context"
	"slices"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/ops"
)

// AllowedLoss says which volumes and databases services may leave without a question. The zero value allows none.
type AllowedLoss struct {
	All   bool
	Names []string // as in api.LeftData
	// Next is the argument after a flag that allows all, if there is one. The user may have meant it as a name.
	Next string
}

// Allows reports whether services may leave the data with this name.
func (a AllowedLoss) Allows(name string) bool { return a.All || slices.Contains(a.Names, name) }

// For returns what is allowed for these running services. If they have data with the name in Next, only that is.
func (a AllowedLoss) For(services []api.Service) AllowedLoss {
	for _, s := range services {
		if slices.ContainsFunc(kinds.DataIn(s), func(d kinds.Data) bool { return d.Name == a.Next }) {
			return AllowedLoss{Names: []string{a.Next}}
		}
	}
	return a
}

// findUnwritten asks the nodes about the volumes that services would leave. Without an answer, each counts as written.
func (r *Redeployment) findUnwritten(ctx context.Context, stack ops.Stack) {
	volumes := kinds.LeftVolumes(kinds.LeftBehind(r.ServicesBefore, r.ServicesAfter, api.StackFacts{}))
	if len(volumes) == 0 {
		return
	}
	r.Unwritten, _ = ops.Ask(ctx, func(ctx context.Context) ([]string, error) { return stack.API.Unwritten(ctx, volumes) })
}
