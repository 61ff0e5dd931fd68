package deploycmd_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/view"
)

func deploying(seen int) api.Status {
	st := clitest.Status()
	st.Healthy, st.Settled = false, false
	st.Nodes = st.Nodes[:seen]
	st.Redis = api.RedisStatus{State: "forming"}
	return st
}

func TestDeployFollowsUntilSettled(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Changed = true
	starting := deploying(8)
	starting.Nodes[5].Units[2] = api.UnitStatus{Name: "redis-1.service", Active: "activating", Sub: "start"}
	starting.Nodes[5].State = "degraded"
	w.Cluster.Statuses = []api.Status{deploying(6), starting, deploying(8), clitest.Status()}
	w.Cluster.History = []api.Event{
		{Seq: 6, Message: "of an earlier deployment"},
		{Seq: 8, Node: "data-1", Unit: "redis-1.service", Message: "assigned"},
		{Seq: 9, Level: "warning", Message: "slow"},
	}
	r := w.Run("deploy", "--verbose").Want(t, 0,
		"Deploying on stack local\n", "12:00:00 data-1 redis-1.service: assigned\n", "warning: slow\n",
		"main-1: ready, 4/4 units ready\n", "data-1: degraded, 3/4 units ready, waiting for redis-1 (activating)\n",
		"Deployed on stack local in 0.0s\n")
	if strings.Contains(r.Err, "earlier") {
		t.Errorf("events of an earlier deployment are shown:\n%s", r.Err)
	}
	if len(w.Cluster.Deploys) != 1 {
		t.Fatalf("%d deployments", len(w.Cluster.Deploys))
	}
	req := w.Cluster.Deploys[0]
	if req.Secrets[api.SecretRedisApp] != "app-secret" || len(req.Deployment.Nodes) != 8 || !strings.HasPrefix(req.Deployment.Images.Redis, "localhost/devctl/redis:") {
		t.Errorf("request %+v", req.Deployment)
	}
}

func TestDeploySpeaksOfServices(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Changed = true
	const cause = "web does not listen on port 3000"
	for _, web := range []api.ServiceStatus{
		{Ready: 2, Outdated: 2},
		{Ready: 1, Outdated: 1, Pending: &api.UnitStatus{Message: "booting\n" + cause, Cause: cause, Crashes: 1}},
		{Ready: 1, Outdated: 1, Pending: &api.UnitStatus{Message: "booting\nloading\n" + cause, Cause: cause, Crashes: 1}},
		{Ready: 2, Outdated: 1},
		{Ready: 2},
	} {
		st := clitest.Status()
		web.Name, web.Instances = "web", 2
		st.Services = []api.ServiceStatus{web, {Name: "pr1-web", Environment: "pr1", Instances: 1}}
		st.Settled = web.Outdated == 0
		w.Cluster.Statuses = append(w.Cluster.Statuses, st)
	}
	w.Cluster.History = []api.Event{
		{Seq: 8, Unit: "services-proxy.service", Message: "haproxy.cfg changed"},
		{Seq: 9, Level: "error", Unit: "app-web-1.service", Message: "failed"},
	}
	clitest.Golden(t, "deploy.log", w.Run("deploy").Want(t, 0).Err)
}

func TestTimeoutNamesRunningMigration(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	st := clitest.Status()
	st.Settled = false
	st.Services = []api.ServiceStatus{
		{Name: "web", Instances: 1, Stopped: true},
		{Name: "migrate", Trigger: &api.Trigger{Timeout: 600, Attempts: 3}, Pending: &api.UnitStatus{Active: "activating", Sub: "start"}},
	}
	w.Cluster.Statuses = []api.Status{st}
	w.Run("deploy", "--timeout", "1s").Want(t, 1,
		"not ready after 1s, because migrate still runs", "it has 10m0s (x-devctl.timeout)", "next: devctl logs migrate -f follows it")
}

func TestDeployWithNothingToChange(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Run("deploy").Want(t, 0, "No changes: deployment rev1 of stack local runs.\n")
}

func TestDeployThatDoesNotSettle(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Changed = true
	w.Cluster.Statuses = []api.Status{clitest.BrokenStatus()}
	r := w.Run("deploy", "--timeout", "50ms").Want(t, 1)
	_, message, _ := strings.Cut(r.Err, "error: ")
	clitest.Golden(t, "deploy-timeout.txt", message)
}

func TestDeployThatIsRefused(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Refuse = &api.Error{Status: 426, Message: "devctl is too old", Hint: "Upgrade devctl."}
	w.Run("deploy").Want(t, 1, `error: deploy on stack "local": devctl is too old`, "Upgrade devctl.", "next: ")
}

func TestDeployInterrupted(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	w.Cluster.Changed = true
	w.Cluster.Statuses = []api.Status{clitest.BrokenStatus()}
	w.Cluster.OnStatus = func(asked int) {
		if asked == 3 {
			cancel()
		}
	}
	w.RunContext(ctx, "deploy").Want(t, 130, "cancelled: interrupted", "next: the controllers continue: devctl status --watch")
}

func TestWaitingFor(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Session.Global.Dir, w.Session.Global.Stack = w.Dir, "local"
	spec, err := w.Session.Spec()
	if err != nil {
		t.Fatal(err)
	}
	busy := deploying(8)
	busy.Nodes[5].Units[2] = api.UnitStatus{Name: "redis-1.service", Active: "activating"}
	noHolder := clitest.Status()
	noHolder.Endpoint.Holder = ""
	problem := clitest.Status()
	problem.Add(api.CodeClusterIncomplete.Of("", "A replica is not in sync."))
	for want, st := range map[string]api.Status{
		"data-2, data-3 to join":                                 deploying(6),
		"redis-1 (activating) on data-1":                         busy,
		"the Redis cluster to form: forming, 0 of 16384 slots":   deploying(8),
		"a worker to take the endpoint's address":                noHolder,
		"the stack to become healthy: A replica is not in sync.": problem,
		"the controllers to finish":                              clitest.Status(),
	} {
		if got := view.WaitingFor(spec, st); got != want {
			t.Errorf("waiting for %q, want %q", got, want)
		}
	}
}

func TestSecretsAreNotPrinted(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Changed = true
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	for _, args := range [][]string{
		{"up", "--yes"}, {"deploy"}, {"status"}, {"status", "-o", "yaml"}, {"outputs"}, {"outputs", "-o", "json"}, {"outputs", "-o", "yaml"},
		{"version"}, {"preview"}, {"preview", "-o", "json"}, {"render", "ignition"}, {"render", "ignition", "--node", "main-1"},
		{"render", "butane", "--node", "main-1"}, {"render", "units"}, {"doctor"}, {"stack", "ls"}, {"destroy", "--yes"},
	} {
		r := w.Run(args...).Want(t, 0)
		for _, secret := range []string{"app-secret", "stats-secret", "admin-secret", "copying-secret", "check-secret", "admin-key-secret"} {
			if strings.Contains(r.Out+r.Err, secret) {
				t.Errorf("devctl %s prints %s:\n%s%s", strings.Join(args, " "), secret, r.Out, r.Err)
			}
		}
	}
}

func TestDeployWithoutAnyController(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Refuse = errors.Join(errors.New("deploy: no controller answered: ask 198.18.0.11:9443: connection refused"), context.DeadlineExceeded)
	w.Run("deploy", "--timeout", "1ns").Want(t, 1, "not ready after 1ns", "198.18.0.11:9443: connection refused",
		"next: devctl logs devctl-controller and devctl logs etcd show why. Then run devctl deploy")
}
