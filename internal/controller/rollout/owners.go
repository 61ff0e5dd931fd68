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
func (js *Judges) of(s state.State) *Judge {
	if js.byOwner == nil {
		js.byOwner = map[owner.Owner]*Judge{}
	}
	if js.byOwner[s.Owner()] == nil {
		js.byOwner[s.Owner()] = &Judge{Term: js.Term}
	}
	return js.byOwner[s.Owner()]
}

// Pass judges the services of each owner, and updates s.
func (js *Judges) Pass(ctx context.Context, s *state.State) (news []api.Event, err error) {
	for _, app := range append([]string{""}, s.Apps().Names...) {
		part := s.Of(app)
		told, failure := js.of(part).Pass(ctx, &part)
		news = append(news, told...)
		err = errors.Join(err, failure)
		s.Deployment, s.Deployed, s.Worked = part.Deployment, part.Deployed, part.Worked
	}
	return news, errors.Join(err, js.passEnvironments(ctx, s))
}

// Observed is Judge.Observed for the whole stack.
func (js *Judges) Observed(s state.State) planner.Observed {
	parts := append(s.Parts(), environmentsOnTrial(s)...)
	now := js.of(parts[0]).Observed(parts[0])
	for _, part := range parts[1:] {
		if len(part.Changed()) > 0 {
			ofOwner := js.of(part).Observed(part)
			now.Changed = append(now.Changed, ofOwner.Changed...)
			maps.Copy(now.Unproven, ofOwner.Unproven)
		}
	}
	return now
}
