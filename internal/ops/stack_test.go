package ops

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	"devctl/api"
)

// refusing wraps its refusal, as the client does.
type refusing struct {
	Controllers
	refusal api.Error
}

func (r refusing) Assignments(ctx context.Context) (api.Assigned, error) { return r.Services(ctx) }

func (r refusing) Services(context.Context) (api.Assigned, error) {
	return api.Assigned{}, fmt.Errorf("get the services: %w", &r.refusal)
}

func TestVisibleNamesTheRoleThatCommandsNeed(t *testing.T) {
	for role, want := range map[api.AccessRole]string{
		api.Viewer: "you have the role viewer, but this needs the role operator\nAsk an admin.",
		"":         "get the services: refused\nAsk an admin.",
	} {
		refusal := api.Error{Status: http.StatusForbidden, Message: "refused", Hint: "Ask an admin.", Role: role}
		_, err := Stack{API: refusing{refusal: refusal}}.Visible(t.Context())
		if !Refused(err, http.StatusForbidden) || err.Error() != want {
			t.Errorf("role %q: got %v, want %q", role, err, want)
		}
	}
}
