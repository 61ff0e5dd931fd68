package deploycmd_test

import (
	"context"
	"errors"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/ops/reach"
)

func TestSmallDeployPrintsFewLines(t *testing.T) {
	t.Parallel()
	names := []string{"admin", "hourly", "mail", "web", "worker"}
	file := "services:\n  " + strings.Join(names, ": {image: \"app:1\", environment: {MODE: a}}\n  ") + ": {image: \"app:1\", environment: {MODE: a}}\n"
	w, _ := clitest.WithServices(t)
	w.DeployFile(file)

	w.Write("stacks/team.yaml", strings.ReplaceAll(file, "MODE: a", "MODE: b"))
	w.Cluster.Changed = true
	w.Cluster.Statuses = nil
	for _, step := range []api.ServiceStatus{
		{Ready: 1, Outdated: 1},
		{Pending: &api.UnitStatus{Active: "deactivating"}},
		{Pending: &api.UnitStatus{Active: "activating", Message: "booting\nloading"}},
		{Ready: 1},
	} {
		st := clitest.Status()
		st.Settled = step.Ready > step.Outdated
		for _, step.Name = range names {
			step.Instances = 1
			st.Services = append(st.Services, step)
		}
		w.Cluster.Statuses = append(w.Cluster.Statuses, st)
	}
	clitest.Golden(t, "deploy-five.log", w.Run("deploy").Want(t, 0).Err)
}

// withoutRecords is a network whose DNS knows no host.
type withoutRecords struct{ reach.Network }

func (withoutRecords) LookupHost(context.Context, string) ([]string, error) {
	return nil, errors.New("no such host")
}

func TestDeployWarnsOfDNSOnce(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).OnDigitalOcean()
	w.Session.Network = withoutRecords{}
	deploy := func(urls ...string) string {
		st := clitest.Status()
		st.Services = []api.ServiceStatus{{Name: "web", URLs: urls}}
		w.Cluster.Statuses = []api.Status{st}
		return w.Run("deploy").Want(t, 0).Err
	}

	if said := deploy("https://a.test"); !strings.Contains(said, "does not find a.test in DNS") {
		t.Errorf("the first deploy says:\n%s", said)
	}
	if said := deploy("https://a.test", "https://b.test"); strings.Contains(said, "a.test") || !strings.Contains(said, "b.test") {
		t.Errorf("a deploy with a second host says:\n%s", said)
	}
}
