package servicecmd_test

import (
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

func TestServiceShow(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	st := clitest.Status()
	ports := []api.ServicePort{{Target: 80, Published: 80}, {Target: 22, Published: 2222}}
	st.Services = []api.ServiceStatus{{Name: "git", Instances: 2, Ready: 1, Ports: ports, Closed: []string{"2222"}}}
	st.Nodes[0].Units = append(st.Nodes[0].Units, api.UnitStatus{Name: "app-git-1-654e8d.service", Active: "active"})
	st.Add(api.CodeInstanceChanging.Of("git", "git starts"), api.CodeInstanceChanging.Of("web", "web starts"))
	w.Cluster.Statuses = []api.Status{st}
	origin := &api.Origin{Image: &api.Pin{Name: "gitea/gitea:1.22"}}
	w.Cluster.Desired = &api.Deployment{Services: []api.Service{{Name: "git", Image: "localhost/git:0123", Origin: origin}}}
	w.Cluster.Assigned = []api.Assignment{
		{Node: "main-1", Unit: "app-git-1-654e8d.service", Service: "git", Instance: &api.Instance{Number: 1}},
		{Node: "silent", Unit: "app-git-2-654e8d.service", Service: "git", Instance: &api.Instance{Number: 2}},
	}
	started := clitest.Time.Add(-73 * time.Hour)
	killed := api.Exit{Time: started, Cause: "ran out of memory after 6s"}
	w.Cluster.UptimesOf = map[string]api.Uptimes{"main-1": {"app-git-1-654e8d.service": {Started: started, Restarts: 2, LastExit: killed}}}

	want := `state               1 of 2 instances are ready
image               gitea/gitea:1.22
for clients         198.18.0.10:80
closed              198.18.0.10:2222; to let clients in, see ` + "`devctl docs ports`" + `
for other services  git:80, git:22

INSTANCE  NODE    STATE    UPTIME  RESTARTS  LAST EXIT
git-1     main-1  active   3d      2         3d ago: ran out of memory after 6s
git-2     silent  unknown  -       -         -

git starts
`
	if got := w.Run("service", "show", "git").Want(t, 0).Out; got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
	clitest.WantWords(t, w.Run("service", "show", "git", "-o", "json").Want(t, 0).Out,
		`"closed": ["2222"]`, `"image": "gitea/gitea:1.22"`, `"endpoint": ["198.18.0.10:80"]`,
		`"name": "git-1-654e8d"`, `"restarts": 2, "lastExit": {`, `"state": "unknown"}`)
}
