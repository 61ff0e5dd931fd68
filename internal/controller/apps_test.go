package controller

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/controller/controllertest"
	"devctl/test/poll"
)

// simApp deploys one service from its own repository.
type simApp struct {
	*simStack
	client  *api.Client
	service string
}

func (s *simStack) addApp(name string) simApp {
	s.deployment.Apps.Names = append(s.deployment.Apps.Names, name)
	s.deploy()
	app := simApp{simStack: s, client: s.admin(), service: name + "-web"}
	app.client.App = name
	return app
}

func (a simApp) must(_ api.DeployResponse, err error) {
	a.t.Helper()
	if err != nil {
		a.t.Fatal(err)
	}
}

func (a simApp) history() api.History {
	a.t.Helper()
	history, err := a.client.Releases(a.t.Context())
	if err != nil {
		a.t.Fatal(err)
	}
	return history
}

// release gives up on an instance that is not ready after patience seconds.
func (a simApp) release(image string, patience int) {
	a.t.Helper()
	web := api.Service{Name: a.service, Image: image, Instances: 1, Patience: patience}
	request := api.ServicesRequest{Services: []api.Service{web}, Base: a.history().Deployed}
	a.must(a.client.DeployServices(a.t.Context(), request))
}

// await waits until the app has an image, and a number of releases that have worked.
func (a simApp) await(image string, releases int) {
	a.t.Helper()
	poll.Until(a.t, a.service+" has "+image, func() error {
		now, err := a.client.Services(a.t.Context())
		if err != nil {
			return err
		}
		web := now.Deployment.Service(a.service)
		if got := len(a.history().Releases); web == nil || web.Image != image || got != releases {
			return fmt.Errorf("it is %+v, with %d releases", web, got)
		}
		return nil
	})
}

// breakInstances lets the next version of the app fail on each server.
func (a simApp) breakInstances() {
	for _, server := range a.servers {
		server.mu.Lock()
		server.broken["app-"+a.service+"-1.service"] = "exit status 1"
		server.mu.Unlock()
	}
}

func TestABadReleaseOnlyRollsItsAppBack(t *testing.T) {
	s := startServers(t)
	shop, wiki := s.addApp("shop"), s.addApp("wiki")
	wiki.release("image:1", 60)
	wiki.await("image:1", 1)
	wiki.breakInstances()
	wiki.release("image:2", 1)
	shop.release("image:3", 60)
	wiki.await("image:1", 1)
	shop.await("image:3", 1)

	eventuallyStatus(t, wiki.client, func(st api.Status) error {
		if st.Rollback == nil || st.Rollback.Service != wiki.service {
			return fmt.Errorf("the wiki's rollback is %+v", st.Rollback)
		}
		return nil
	})
	if st, err := shop.client.Status(t.Context()); err != nil || st.Rollback != nil {
		t.Errorf("the shop has the rollback %+v (%v)", st.Rollback, err)
	}
}

func TestNoAppWaitsForAnother(t *testing.T) {
	s := startServers(t)
	tool, wiki := s.addApp("tool"), s.addApp("wiki")
	wiki.breakInstances()
	wiki.release("image:1", 3600)
	tool.release("image:1", 60)
	tool.await("image:1", 1)
	stop := api.ControlRequest{Action: api.Stop, Services: []string{tool.service}, Base: tool.history().Deployed}
	tool.must(tool.client.Control(t.Context(), stop))
	poll.Until(t, "the tool stops", func() error {
		for name := range s.servers {
			if slices.Contains(s.servicesOn(name), tool.service) {
				return fmt.Errorf("it runs on %s", name)
			}
		}
		return nil
	})
	wiki.await("image:1", 0)
}

func TestADeploymentWithoutGitErasesNoRecord(t *testing.T) {
	s := startServers(t)
	wiki := s.addApp("wiki")
	known, commit := owner.NewRepository("c1", "git.test/team/wiki", "."), strings.Repeat("a", 40)+"@1"
	for _, from := range []owner.Repository{known, owner.NewRepository("", "", ".")} {
		request := api.ServicesRequest{Base: wiki.history().Deployed, Repository: string(from)}
		wiki.must(wiki.client.DeployServices(t.Context(), request))
	}
	for _, from := range []string{commit, ""} {
		wiki.must(s.cli.Deploy(t.Context(), api.DeployRequest{Deployment: s.deployment, Secrets: testSecrets, Commit: from}))
	}

	if now, err := wiki.client.Services(t.Context()); err != nil || now.Repository != string(known) {
		t.Errorf("the repository is %q (%v)", now.Repository, err)
	}
	if now, err := s.cli.Services(t.Context()); err != nil || now.Commit != commit {
		t.Errorf("the commit is %q (%v)", now.Commit, err)
	}
}

func TestAnAppCannotChangeAnothersData(t *testing.T) {
	s := startServers(t)
	s.deployment.Services[0].Server = "cache"
	wiki := s.addApp("wiki")
	_, updating := wiki.client.UpdateRedis(t.Context(), api.RedisServerRequest{Name: "cache", Engine: api.EngineValkey})
	for _, err := range []error{updating, wiki.client.SwitchoverRedis(t.Context(), api.SwitchoverRequest{Name: "cache"})} {
		if !controllertest.Refused(err, http.StatusConflict, "has data of the stack's owner") {
			t.Errorf("a change of the server gives %v", err)
		}
	}

	for _, request := range []string{
		http.MethodDelete + " " + api.PathRedis + "?name=cache",
		http.MethodPost + " " + api.PathRedisImport + "?name=cache",
		http.MethodPost + " " + api.PathClusterImport,
	} {
		method, path, _ := strings.Cut(request, " ")
		answer, err := wiki.client.Relay(t.Context(), method, path, []byte("{}"))
		if err == nil {
			answer.Body.Close()
		}
		if !controllertest.Refused(err, http.StatusConflict, "has data of the stack's owner") {
			t.Errorf("%s: got %v", request, err)
		}
	}
}

func TestARemovedAppCanRollBack(t *testing.T) {
	s := startServers(t)
	wiki := s.addApp("wiki")
	wiki.release("image:1", 60)
	wiki.await("image:1", 1)

	older := api.DeployRequest{Deployment: s.deployment, Secrets: testSecrets}
	older.Deployment.Apps.Names = nil
	if _, err := s.cli.Deploy(t.Context(), older); !controllertest.Refused(err, http.StatusConflict, "would remove the apps wiki") {
		t.Fatalf("a branch that lacks the app gets %v", err)
	}
	older.RemovedApps = []string{"wiki"}
	wiki.must(s.cli.Deploy(t.Context(), older))

	s.deploy()
	history := wiki.history()
	wiki.must(wiki.client.RollBack(t.Context(), api.RollbackRequest{Number: history.Releases[0].Number, Base: history.Deployed}))
	eventuallyStatus(t, wiki.client, func(st api.Status) error {
		web, _ := lists.Find(st.Services, func(one api.ServiceStatus) bool { return one.Name == wiki.service })
		if web.Ready != 1 {
			return fmt.Errorf("the app is %+v", web)
		}
		return nil
	})
}
