package machines_test

import (
	"context"
	"errors"
	"net/http"
	"testing"

	"devctl/api"
	"devctl/internal/ops/machines"
	"devctl/internal/ops/opstest"
)

// drainers are controllers whose workers have no instances left.
type drainers struct{ opstest.Controllers }

func (d *drainers) Deploy(context.Context, api.DeployRequest) (api.DeployResponse, error) {
	return api.DeployResponse{}, d.Refuse
}

// TestVacateKeepsNewData checks that a worker stays if it has got a Redis server since the preview.
func TestVacateKeepsNewData(t *testing.T) {
	t.Parallel()
	refusal := &api.Error{Status: http.StatusConflict, Message: "cannot deploy"}
	for node, want := range map[string]error{"worker-1": nil, "worker-9": refusal} {
		now := api.Assigned{
			Deployment: &api.Deployment{},
			Volumes:    map[string]string{"cache_redis": node, "of-a-removed-service": "worker-9"},
		}
		now.Servers = []api.RedisServer{{Name: "cache"}}
		c := &drainers{opstest.Controllers{Statuses: []api.Status{{}}, Assigned: now, Refuse: refusal}}
		stack, _ := opstest.StackOf(&c.Controllers)
		stack.API = c
		if _, err := machines.Vacate(t.Context(), stack, opstest.Spec(t), api.Identity{Name: "worker-9", Role: api.RoleWorker}); !errors.Is(err, want) {
			t.Errorf("with a volume on %s: %v", node, err)
		}
	}
}

func TestDataStays(t *testing.T) {
	t.Parallel()
	members := []api.PostgresCopy{{Node: "main-2", State: api.CopySyncing}, {Node: "main-5", State: api.CopyPrimary}}
	stack, _ := opstest.StackOf(&opstest.Controllers{Assigned: api.Assigned{
		Live: []api.Identity{{Name: "main-1"}, {Name: "main-2"}, {Name: "main-4"}},
		StackFacts: api.StackFacts{
			Postgres: []api.PostgresServer{{Name: "shop", ID: "a", Copies: members}},
			Volumes: map[string]string{
				"unused": api.Location("main-1", "disk"), "cache_redis-2": "main-2", "shop_postgres-a-2": "main-2", "lost": "main-3",
				"own_postgres_data": "main-4",
			},
		},
	}})
	for node, refused := range map[string]bool{"main-1": true, "main-2": false, "main-3": false, "main-4": true, "main-5": true} {
		if err := machines.CheckDataStays(t.Context(), stack, []string{node}); (err != nil) != refused {
			t.Errorf("without %s: %v", node, err)
		}
	}
}

func TestVacateNeedsAnotherWorker(t *testing.T) {
	t.Parallel()
	st := api.Status{Services: []api.ServiceStatus{{Name: "web"}}}
	for _, name := range []string{"worker-1", "worker-2"} {
		st.Nodes = append(st.Nodes, api.NodeStatus{Name: name, Role: api.RoleWorker, State: api.NodeReady})
	}
	for drained, want := range map[string]string{
		"worker-1": "",
		"worker-2": "the services of worker-1 cannot move, because all other workers are drained: run `devctl -s local drain worker-2 --undo`, then try again",
	} {
		c := &drainers{opstest.Controllers{Statuses: []api.Status{st}, Assigned: api.Assigned{
			StackFacts: api.StackFacts{Drained: []string{drained}},
		}}}
		stack, _ := opstest.StackOf(&c.Controllers)
		stack.API = c
		if _, err := machines.Vacate(t.Context(), stack, opstest.Spec(t), api.Identity{Name: "worker-1", Role: api.RoleWorker}); opstest.Explained(err) != want {
			t.Errorf("with %s drained: %v", drained, err)
		}
	}
}

// contested are controllers that get an operator's services just before the first deployment.
type contested struct{ opstest.Controllers }

func (c *contested) Deploy(_ context.Context, req api.DeployRequest) (api.DeployResponse, error) {
	if c.Assigned.Deployed == "old" {
		c.Assigned.Deployed, c.Assigned.Deployment.Services = "new", []api.Service{{Name: "web"}}
	}
	if req.Base != "" && req.Base != c.Assigned.Deployed {
		return api.DeployResponse{}, &api.Error{Status: http.StatusConflict}
	}
	c.Assigned.Deployment = &req.Deployment
	return api.DeployResponse{}, nil
}

func TestVacateKeepsAnotherDeploy(t *testing.T) {
	t.Parallel()
	node := api.Identity{Name: "worker-9", Role: api.RoleWorker}
	c := &contested{opstest.Controllers{Statuses: []api.Status{{}}, Assigned: api.Assigned{Deployed: "old", Deployment: &api.Deployment{Nodes: []api.Identity{node}}}}}
	stack, _ := opstest.StackOf(&c.Controllers)
	stack.API = c
	_, err := machines.Vacate(t.Context(), stack, opstest.Spec(t), node)
	if d := c.Assigned.Deployment; err != nil || len(d.Nodes) > 0 || len(d.Services) != 1 {
		t.Errorf("the deployment has the nodes %v and %d services: %v", d.Nodes, len(d.Services), err)
	}
}
