package postgresservers

import (
	"testing"

	"devctl/api"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

func TestOnlyAnOpeningServerIsHurried(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		unit, state, databaseIn string
		hurries, wakes          bool
	}{
		"its unit does not run":      {unit: "failed", state: api.CopyDown, databaseIn: "old"},
		"it waits for its promotion": {unit: "active", state: api.CopySyncing, databaseIn: "old", hurries: true},
		"it only lacks its database": {unit: "active", state: api.CopyPrimary, databaseIn: "old", wakes: true},
		"it has had clients":         {unit: "active", state: api.CopySyncing, databaseIn: "new"},
	} {
		server := api.PostgresServer{
			Name: "shop", Archive: "new",
			Copies:    []api.PostgresCopy{{Number: 1, Node: "worker-1", State: tc.state}},
			Databases: []api.PostgresDatabase{{Name: "shop", Archive: tc.databaseIn}},
		}
		now := kind.State{Units: kind.Units{"worker-1": {postgres.UnitName(server, 1): {Active: tc.unit, Sub: "running"}}}}

		k, hurried := keeper{opening: wake.New()}, false
		k.hurryOpening(kind.Leader{Hurry: func() { hurried = true }}, now, Server{PostgresServer: server})
		if woken := len(k.opening) > 0; hurried != tc.hurries || woken != tc.wakes {
			t.Errorf("%s: the leader hurries: %t, its work is woken: %t", name, hurried, woken)
		}
	}
}
