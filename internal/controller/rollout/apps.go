package rollout

import (
	"context"
	"errors"
	"maps"

	"devctl/api"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/kinds/plan"
)

// Judges has a Judge for the stack's owner and for each app. So the failure of one undoes no deployment of another.
type Judges struct {
	Term  *store.Term
	byApp map[string]*Judge
}

func (js *Judges) of(app string) *Judge {
	if js.byApp == nil {
		js.byApp = map[string]*Judge{}
	}
	if js.byApp[app] == nil {
		js.byApp[app] = &Judge{Term: js.Term}
	}
	return js.byApp[app]
}

// Pass is Judge.Pass for each of them.
func (js *Judges) Pass(ctx context.Context, s *state.State) (news []api.Event, err error) {
	for _, app := range append([]string{""}, s.Apps().Names...) {
		part := s.Of(app)
		told, failure := js.of(app).Pass(ctx, &part)
		news, err = append(news, told...), errors.Join(err, failure)
		s.Deployment, s.Deployed, s.Worked = part.Deployment, part.Deployed, part.Worked
	}
	return news, err
}

// Observed is Judge.Observed for the whole stack.
func (js *Judges) Observed(s state.State) plan.Observed {
	now := js.of("").Observed(s.Of(""))
	for _, part := range s.Parts()[1:] {
		if len(part.Changed()) > 0 {
			ofApp := js.of(part.App()).Observed(part)
			now.Changed = append(now.Changed, ofApp.Changed...)
			maps.Copy(now.Unproven, ofApp.Unproven)
		}
	}
	return now
}
