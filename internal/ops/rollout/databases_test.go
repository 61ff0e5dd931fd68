package rollout

import (
	"testing"

	"devctl/api"
)

func TestADatabaseStartsOnce(t *testing.T) {
	t.Parallel()
	primary := []api.PostgresCopy{{State: api.CopyPrimary}}
	var seen started
	for i, step := range []struct {
		copies []api.PostgresCopy
		want   bool
	}{{nil, false}, {primary, true}, {primary, false}, {nil, false}, {primary, false}} {
		st := api.Status{Postgres: []api.PostgresServer{{Name: "shop", Copies: step.copies}}}
		if got := seen.add(st); got != step.want {
			t.Errorf("status %d counts as progress: %t", i, got)
		}
	}
}
