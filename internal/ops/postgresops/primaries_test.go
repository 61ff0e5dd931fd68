package postgresops

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/ops/opstest"
	"devctl/internal/postgres"
)

func TestAwaitPrimaries(t *testing.T) {
	t.Parallel()
	const problem = "PostgreSQL server shop: it has no primary; run: devctl postgres promote shop"
	const down = "stack \"local\" runs, but a database is down:\n  " + problem
	with := func(state, unit string) api.Status {
		server := api.PostgresServer{Name: "shop", Copies: []api.PostgresCopy{{Number: 1, Node: "main-1", State: state}}}
		st := api.Status{Stack: "local", Postgres: []api.PostgresServer{server}}
		st.Add(api.CodeDiskFull.Of("main-1", "other"), api.CodePostgresDown.Of("shop", problem))
		if unit != "" {
			units := []api.UnitStatus{{Name: postgres.UnitName(server, 1), Active: unit}}
			st.Nodes = []api.NodeStatus{{Name: "main-1", Units: units}}
		}
		return st
	}
	leads, starts := with(api.CopyPrimary, "active"), with(api.CopySyncing, "activating")
	long := func(st api.Status) []api.Status {
		return append(slices.Repeat([]api.Status{st}, 2*electionPolls), leads)
	}
	for name, c := range map[string]struct {
		statuses []api.Status
		want     string
	}{
		"it has one":           {[]api.Status{leads}, "<nil>"},
		"it starts slowly":     {long(starts), "<nil>"},
		"no member takes over": {long(with(api.CopySyncing, "active")), down},
		"its member crashes":   {long(with(api.CopyDown, "failed")), down},
		"its node is lost":     {[]api.Status{with(api.CopyDown, ""), leads}, down},
	} {
		stack, _ := opstest.StackOf(&opstest.Controllers{Statuses: c.statuses})
		if _, err := AwaitPrimaries(t.Context(), stack, c.statuses[0], time.Minute); fmt.Sprint(err) != c.want {
			t.Errorf("%s: got %v, want %s", name, err, c.want)
		}
	}
}
