package rollout

import (
	"context"
	"errors"
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/planner"
)

// Judges has a Judge for each owner. So the failure of one undoes no deployment of another.
type Judges struct {
	Term     *store.Term
	byOwner  map[owner.Owner]*Judge
	retiring timers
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
		cluster.Skipped = part.Skipped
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

	observed.Retired = js.retired(cluster, observed)
	return observed
}

// retired returns the retiring instances that may stop. One stays while the new version fails, because it then serves
// the visitors.
func (js *Judges) retired(cluster state.State, observed planner.Observed) (out []api.Assignment) {
	retiring := timers{}
	for _, old := range lists.Filter(cluster.Assignments, api.Assignment.Retires) {
		failingSuccessor := func(a api.Assignment) bool {
			return a.Service == old.Service && !a.Retires() && !a.Once() && !observed.Done(a)
		}
		needed := retiring.continued(js.retiring, old) < planner.Retirement ||
			slices.ContainsFunc(cluster.Assignments, failingSuccessor)
		if !needed || !cluster.Units[old.Node][old.Unit].Ready() {
			out = append(out, old)
		}
	}

	js.retiring = retiring
	return out
}
