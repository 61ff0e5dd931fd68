package rollout

import (
	"context"
	"errors"
	"maps"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/planner"
)

// Judges has a Judge for each owner. So the failure of one undoes no deployment of another.
type Judges struct {
	Term    *store.Term
	byOwner map[owner.Owner]*Judge
}

// of returns the judge of the state's owner.
func (js *Judges) of(cluster state.State) *Judge {
	if js.byOwner == nil {
		js.byOwner = map[owner.Owner]*Judge{}
	}
	if js.byOwner[cluster.Owner()] == nil {
		js.byOwner[cluster.Owner()] = &Judge{Term: js.Term}
	}
	return js.byOwner[cluster.Owner()]
}

// Pass judges the services of each owner, and updates cluster.
func (js *Judges) Pass(ctx context.Context, cluster *state.State) (emitted []api.Event, err error) {
	for _, app := range append([]string{""}, cluster.Apps().Names...) {
		part := cluster.Of(app)
		ofOwner, ownerErr := js.of(part).Pass(ctx, &part)
		emitted = append(emitted, ofOwner...)
		err = errors.Join(err, ownerErr)

		cluster.Deployment = part.Deployment
		cluster.Deployed = part.Deployed
		cluster.Worked = part.Worked
	}

	environmentsErr := js.passEnvironments(ctx, cluster)
	return emitted, errors.Join(err, environmentsErr)
}

// Observed is Judge.Observed for the whole stack.
func (js *Judges) Observed(cluster state.State) planner.Observed {
	parts := append(cluster.Parts(), environmentsOnTrial(cluster)...)
	observed := js.of(parts[0]).Observed(parts[0])
	for _, part := range parts[1:] {
		if len(part.Changed()) > 0 {
			ofOwner := js.of(part).Observed(part)
			observed.Changed = append(observed.Changed, ofOwner.Changed...)
			maps.Copy(observed.Unproven, ofOwner.Unproven)
		}
	}
	return observed
}
