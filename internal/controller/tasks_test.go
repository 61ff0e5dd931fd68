package controller

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/base/version"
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
	startAgentOf(t, version.Version, c, main, c.issue(main.Name, "devctl:main"))
	cert, _ := c.join(worker)
	startAgentOf(t, version.Version, c, worker, cert)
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

func TestEnvironmentIsSeededAndControlled(t *testing.T) {
	t.Parallel()
	admin, d := clusterForServices(t)
	ctx := t.Context()
	base, err := admin.Deploy(ctx, api.DeployRequest{Deployment: d})
	// ready waits for the result of a change, and returns the status of migrate, web and seed, sorted by name.
	ready := func(err error, environments int) []api.ServiceStatus {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		poll.Until(t, "the environments are ready", func() error {
			all, err := admin.Environments(ctx)
			late := func(e api.EnvironmentStatus) bool { return e.State != api.EnvironmentReady }
			if len(all) != environments || slices.ContainsFunc(all, late) {
				return fmt.Errorf("they are %+v: %w", all, err)
			}
			return err
		})
		return eventuallyStatus(t, admin, func(api.Status) error { return nil }).Services
	}
	ready(err, 0)
	const migrate, seed, web = 0, 1, 2
	deploy := func(version int) []api.ServiceStatus {
		services := migratedApp(version)
		trigger := &api.Trigger{Attempts: 1, Seed: true}
		services = append(services, api.Service{Name: "seed", Image: services[0].Image, Trigger: trigger})
		return ready(admin.DeployEnvironment(ctx, api.EnvironmentRequest{Name: "pr1", Seconds: 600, Services: services}), 1)
	}
	control := func(action api.Action, name string) error {
		_, err := admin.Control(ctx, api.ControlRequest{Action: action, Services: []string{name}, Base: base.Revision})
		return err
	}

	if st := deploy(1); st[seed].Last == nil || st[web].Expires.IsZero() {
		t.Errorf("a new environment: %+v", st)
	}
	ready(control(api.Stop, "pr1-web"), 1)
	if st := deploy(2); st[migrate].Last == nil || st[seed].Last != nil || st[seed].Running != nil || st[web].Ready > 0 {
		t.Errorf("a new version must migrate, and neither seed nor start web: %+v", st)
	}
	if st := ready(control(api.Start, "pr1-web"), 1); st[web].Ready != 1 {
		t.Errorf("after the start: %+v", st)
	}
	if err := control(api.Stop, "pr1-seed"); err == nil || !strings.Contains(err.Error(), "only runs once") {
		t.Errorf("stop a task: %v", err)
	}
	ready(admin.RemoveEnvironment(ctx, "pr1"), 0)
	if st := deploy(2); st[seed].Last == nil {
		t.Errorf("another environment with the name was not seeded: %+v", st)
	}
}
