package postgresops

import (
	"context"
	"testing"

	"devctl/api"
	"devctl/internal/ops/opstest"
)

// answering are controllers that give each answer about a server once.
type answering struct {
	opstest.Controllers
	left []api.PostgresAccess
}

func (a *answering) Postgres(context.Context, string) (api.PostgresAccess, error) {
	next := a.left[0]
	a.left = a.left[1:]
	return next, nil
}

func TestAwaitRestarts(t *testing.T) {
	t.Parallel()
	running := api.PostgresServer{Name: "shop", Copies: []api.PostgresCopy{{Number: 1, State: api.CopyPrimary}}}
	for name, c := range map[string]struct {
		server  api.PostgresServer
		answers []api.PostgresAccess
	}{
		"members restart":   {running, []api.PostgresAccess{{}, {}, {Applied: true}}},
		"a node is lost":    {running, []api.PostgresAccess{{Awaits: []string{"worker-2"}}}},
		"it has no primary": {server: api.PostgresServer{Name: "shop"}},
	} {
		controllers := &answering{left: c.answers}
		stack, _ := opstest.StackOf(&controllers.Controllers)
		stack.API = controllers
		err := AwaitRestarts(t.Context(), stack, api.Status{Postgres: []api.PostgresServer{c.server}})
		if err != nil || len(controllers.left) > 0 {
			t.Errorf("%s: it ends %d answers early: %v", name, len(controllers.left), err)
		}
	}
}
