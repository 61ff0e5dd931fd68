package controller

import (
	"fmt"
	"testing"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/test/poll"
)

// clusterForServices returns an admin of a cluster with one worker, and its deployment, which is not deployed yet.
func clusterForServices(t *testing.T) (*api.Client, api.Deployment) {
	c := newCluster(t, 1)
	c.control(1, nil)
	d := controllertest.Deployment(1, 0)
	d.Redis, d.Endpoint, d.Balancer.Instances = api.RedisSpec{}, api.EndpointSpec{}, 0
	main, worker := d.Nodes[0], d.Nodes[1]
	startAgent(t, c, main, c.issue(main.Name, "devctl:main"))
	cert, _ := c.join(worker)
	startAgent(t, c, worker, cert)
	return c.admin(), d
}

// migratedApp returns a version of a migration, and of a service that waits for it.
func migratedApp(version int) []api.Service {
	image := fmt.Sprint("shop:", version)
	return []api.Service{
		{Name: "migrate", Image: image, Trigger: &api.Trigger{Attempts: 1}},
		{
			Name: "web", Image: image, Instances: 1, Health: &api.HealthCheck{Command: []string{"true"}},
			DependsOn: []api.Dependency{{Service: "migrate", Ended: true}},
		},
	}
}

func TestRollbackRunsNoTask(t *testing.T) {
	t.Parallel()
	admin, d := clusterForServices(t)
	ctx := t.Context()
	var last api.DeployResponse
	type change func() (api.DeployResponse, error)
	deploy := func(version int) change {
		return func() (api.DeployResponse, error) {
			d.Services = migratedApp(version)
			return admin.Deploy(ctx, api.DeployRequest{Deployment: d})
		}
	}
	rollBack := func(release int, runTasks bool) change {
		return func() (api.DeployResponse, error) {
			return admin.RollBack(ctx, api.RollbackRequest{Number: release, Base: last.Revision, RunTasks: runTasks})
		}
	}
	restart := func() (api.DeployResponse, error) {
		return admin.Control(ctx, api.ControlRequest{Action: api.Restart, Services: []string{"web"}, Base: last.Revision})
	}
	succeeded := ""
	for _, step := range []struct {
		name    string
		changes []change
		release int
		runs    bool
	}{
		{"the first version", []change{deploy(1)}, 1, true},
		{"the second version", []change{deploy(2)}, 2, true},
		{"a rollback, and a restart before its end", []change{rollBack(1, false), restart}, 3, false},
		{"the reverted files", []change{deploy(1)}, 3, false},
		{"the version that ran last", []change{deploy(2)}, 4, false},
		{"a rollback with tasks", []change{rollBack(1, true)}, 5, true},
		{"a rollback to the newer version", []change{rollBack(2, false)}, 6, false},
		{"a new version", []change{deploy(3)}, 7, true},
		{"a version that was skipped earlier", []change{deploy(2)}, 8, true},
	} {
		for _, send := range step.changes {
			var err error
			if last, err = send(); err != nil {
				t.Fatalf("%s: %v", step.name, err)
			}
		}
		poll.Until(t, step.name+" works", func() error {
			if h, err := admin.Releases(ctx); len(h.Releases) != step.release {
				return fmt.Errorf("the history is %+v: %w", h, err)
			}
			if st, err := admin.Status(ctx); !st.Settled || !st.Services[0].Done {
				return fmt.Errorf("the services are %+v: %w", st.Services, err)
			}
			return nil
		})
		now, err := admin.Services(ctx)
		if ran := now.Succeeded["migrate"] != succeeded; err != nil || ran != step.runs {
			t.Errorf("%s: the task ran: %v, error: %v", step.name, ran, err)
		}
		succeeded = now.Succeeded["migrate"]
	}
}
