package postgrescmd_test

import (
	"net/http"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

// worldWithoutPrimary has a server of which only the member on worker-2 runs.
func worldWithoutPrimary(t *testing.T) *clitest.World {
	w := clitest.NewWorld(t)
	w.Cluster.Database = api.PostgresAccess{Database: "shop", PostgresServer: api.PostgresServer{
		Name: "shop", Port: 32000, Replicas: 1, Databases: []api.PostgresDatabase{{Name: "shop"}},
		Copies: []api.PostgresCopy{
			{Number: 1, Node: "worker-1", State: api.CopyDown}, {Number: 2, Node: "worker-2", State: api.CopySyncing},
		},
	}}
	w.Cluster.Promotion = api.PostgresPromotion{
		Node: "worker-2", LastCommit: clitest.Time.Add(-time.Minute), Missing: []string{"worker-1"},
	}
	return w
}

func TestRefusalsLeadToPromote(t *testing.T) {
	t.Parallel()
	w := worldWithoutPrimary(t)
	for _, command := range []string{"switchover", "export", "connect"} {
		w.Run("postgres", command, "shop").Want(t, 1,
			"next: no member runs on worker-1; if that lasts, promote the best survivor: devctl postgres promote shop\n")
	}
}

func TestPromoteWarnsFirst(t *testing.T) {
	t.Parallel()
	w := worldWithoutPrimary(t)
	w.Run("postgres", "promote", "shop").Want(t, 2, "needs confirmation")
	w.Cluster.DatabaseRefusal = &api.Error{Status: http.StatusConflict, Message: "it has a primary again"}
	w.Run("postgres", "promote", "shop", "--yes").Want(t, 1, "it has a primary again")
	if len(w.Cluster.Promoted) > 0 {
		t.Fatalf("the controllers got %+v", w.Cluster.Promoted)
	}

	w.Cluster.DatabaseRefusal = nil
	w.Run("postgres", "promote", "shop", "--yes", "--timeout", "100ms").Want(t, 1,
		"may lack confirmed commits", "(1m0s ago)", "can only be on worker-1", "worker-2 has not taken over yet")
	if sent := w.Cluster.Promoted; len(sent) != 1 || sent[0].Node != "worker-2" {
		t.Errorf("the controllers got %+v", sent)
	}
}
