package upcmd_test

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
)

// TestUpKeepsADeployDuringItsRoll changes the stack's services while up replaces machines.
func TestUpKeepsADeployDuringItsRoll(t *testing.T) {
	t.Parallel()
	web := func(image string, workers int) []api.Service {
		return []api.Service{{Name: "web", Image: image, Global: true, Instances: workers}}
	}
	for name, tc := range map[string]struct {
		during    []api.Service // nil: those of the spec
		noCompose bool
		rollback  *api.Rollback
		refused   bool
	}{
		"no deploy":                 {during: web("web:1", 2)},
		"another version":           {during: web("web:2", 2), refused: true},
		"all services are removed":  {during: []api.Service{}, refused: true},
		"the spec has no services":  {during: web("web:2", 2), noCompose: true, refused: true},
		"the same as the spec":      {},
		"up has removed a worker":   {during: web("web:1", 1)},
		"the controllers roll back": {during: web("web:0", 2), rollback: &api.Rollback{Deployed: "rev1"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, _ := clitest.WithServices(t)
			if tc.noCompose {
				w = clitest.NewWorld(t)
			}
			st := clitest.Status()
			st.Rollback = tc.rollback
			w.Cluster.Statuses = []api.Status{st}
			w.Run("deploy").Want(t, 0)
			before, after := w.Cluster.Deploys[0].Deployment, w.Cluster.Deploys[0].Deployment
			if before.Services = web("web:1", 2); tc.during != nil {
				after.Services = tc.during
			}
			w.Cluster.Desired, w.Cluster.Deploys = &before, nil
			w.Env.PreviewEvents = []engine.Event{clitest.Planned(engine.OpUpdate, "local:NodeGroup", "worker")}
			w.Env.OnRun = func(context.Context) {
				if slices.Contains(w.Env.Calls, "up") {
					w.Cluster.Desired = &after
				}
			}
			got := w.Run("up", "--yes")
			if tc.refused {
				got.Want(t, 1, "nothing was deployed: another user has deployed services in the meantime", "run devctl up again")
				if len(w.Cluster.Deploys) > 0 || !slices.Contains(w.Env.Calls, "supervise") {
					t.Fatalf("it has deployed %d times, and called %q", len(w.Cluster.Deploys), w.Env.Calls)
				}
				got = w.Run("up", "--yes")
			}
			if got.Want(t, 0); len(w.Cluster.Deploys) != 1 || w.Cluster.Deploys[0].Base != "rev1" {
				t.Errorf("it has sent %d deployments, want one with a base", len(w.Cluster.Deploys))
			}
		})
	}
}

// TestNewNetworkWithoutControllers checks that the data of Redis servers stays, although the spec has no services.
func TestNewNetworkWithoutControllers(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		workers []string
		err     error
		code    int
		want    string
	}{
		"a worker has data":     {[]string{"worker-2"}, nil, 1, "have data on worker-2\nnext: change the spec back"},
		"the disks are unknown": {nil, errors.New("cannot read the disk"), 1, "cannot read the disk"},
		"the disks are empty":   {},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			w.Env.PreviewEvents = []engine.Event{clitest.Planned(engine.OpReplace, "local:Network", "network")}
			w.Cluster.Deaf, w.Cluster.Statuses = errors.New("no controller answered"), []api.Status{clitest.Status()}
			w.Session.Host.WithData = func(context.Context, string) ([]string, error) { return tc.workers, tc.err }
			w.Run("up", "--yes", "--allow-replace", "network").Want(t, tc.code, tc.want)
			if ran := slices.Contains(w.Env.Calls, "up"); ran != (tc.code == 0) {
				t.Errorf("the update ran: %v", ran)
			}
		})
	}
}

func TestUpAfterAnInterruptedDestroy(t *testing.T) {
	t.Parallel()
	for name, closed := range map[string]bool{"it has closed the stack": true, "another conflict": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := clitest.NewWorld(t)
			status := clitest.Status()
			if closed {
				status.Conditions = api.Conditions{api.CodeStackClosed.Of("", "it is closed")}
			}
			w.Cluster.Statuses = []api.Status{status}
			w.Cluster.OnDeploy = func() {
				w.Cluster.Refuse = &api.Error{Status: http.StatusConflict, Message: "not now"}
				if w.Cluster.Reopened {
					w.Cluster.Refuse = nil
					w.Cluster.Statuses = []api.Status{clitest.Status()}
				}
			}

			if got := w.Run("up", "--yes"); closed {
				got.Want(t, 0, "An interrupted destroy has stopped the services, so they start again.")
			} else if got.Want(t, 1, "not now"); w.Cluster.Reopened {
				t.Error("it has cancelled a backup")
			}
		})
	}
}
