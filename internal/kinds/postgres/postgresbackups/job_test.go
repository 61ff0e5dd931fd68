package postgresbackups

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres"
)

// ledBy returns Patroni's keys while a member is the primary.
func ledBy(member string) map[string][]byte {
	return map[string][]byte{
		"leader":            []byte(member),
		"members/" + member: []byte(`{"role": "primary", "state": "running"}`),
	}
}

func readyUnits(server api.PostgresServer) kind.Units {
	units := kind.Units{}
	for _, c := range server.Copies {
		units[c.Node] = map[string]api.UnitStatus{postgres.UnitName(server, c.Number): {Active: "active", Sub: "running"}}
	}
	return units
}

type unreachable struct{}

func (unreachable) RoundTrip(*http.Request) (*http.Response, error) {
	return nil, errors.New("unreachable")
}

func TestMarkAsksThePresentPrimary(t *testing.T) {
	tests := map[string]struct {
		stored  string // the state of the first copy at the last pass
		patroni map[string][]byte
		want    string
	}{
		"nothing has changed":            {api.CopyPrimary, ledBy("copy1"), "ask worker-1"},
		"a switchover came after a pass": {api.CopyPrimary, ledBy("copy2"), "ask worker-2"},
		"a pass ran during a switchover": {api.CopySyncing, ledBy("copy2"), "ask worker-2"},
		"the primary is gone":            {api.CopyPrimary, nil, "it has no primary"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			server := api.PostgresServer{Name: "shop", Copies: []api.PostgresCopy{
				{Number: 1, Node: "worker-1", State: test.stored},
				{Number: 2, Node: "worker-2", State: api.CopyReplica},
			}}
			now := kind.State{Units: readyUnits(server), Nodes: kind.Nodes{
				{Name: "worker-1", Address: "127.0.0.1"},
				{Name: "worker-2", Address: "127.0.0.2"},
			}}
			controller := kind.Controller{
				Nodes: unreachable{},
				List:  func(context.Context, string) (map[string][]byte, error) { return test.patroni, nil },
			}

			_, err := mark(t.Context(), controller, now, postgresservers.Server{PostgresServer: server})
			if err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got %v, want %q", err, test.want)
			}
		})
	}
}
