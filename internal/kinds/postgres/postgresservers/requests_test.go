package postgresservers

import (
	"context"
	"encoding/json"
	"testing"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/postgres"
)

// TestChangeSeesTheNewPrimary has a switchover after the last pass. With the stored states, a request for fewer
// replicas would remove the primary.
func TestChangeSeesTheNewPrimary(t *testing.T) {
	t.Parallel()
	shop := api.PostgresServer{Name: "shop", Copies: []api.PostgresCopy{
		{Number: 1, Node: "worker-1", State: api.CopyPrimary},
		{Number: 2, Node: "worker-2", State: api.CopyReplica},
	}}
	stored, err := json.Marshal(List{All: []Server{{PostgresServer: shop}}})
	if err != nil {
		t.Fatal(err)
	}

	now := kind.State{Deployment: &api.Deployment{}, Units: kind.Units{}}
	for _, c := range shop.Copies {
		now.Nodes = append(now.Nodes, api.NodeRecord{Identity: api.Identity{Name: c.Node}})
		now.Units[c.Node] = map[string]api.UnitStatus{postgres.UnitName(shop, c.Number): {Active: "active"}}
	}
	controller := kind.Controller{
		Look: func(context.Context) (kind.State, error) { return now, nil },
		Store: func(_ context.Context, _ string, update func([]byte) ([]byte, error)) error {
			_, err := update(stored)
			return err
		},
		List: func(context.Context, string) (map[string][]byte, error) {
			return map[string][]byte{"leader": []byte("copy2"), "members/copy2": []byte(`{"role": "primary", "state": "running"}`)}, nil
		},
	}

	var primary api.PostgresCopy
	err = change(t.Context(), controller, func(_ kind.State, all *List) error {
		primary, _ = all.All[0].Primary()
		return nil
	})
	if err != nil || primary.Node != "worker-2" {
		t.Errorf("got the primary %+v and %v, want the one on worker-2", primary, err)
	}
}
