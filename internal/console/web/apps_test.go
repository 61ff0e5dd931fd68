package web_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"devctl/api"
	"devctl/test/browser"
)

// inState waits until the row of a thing shows a state.
func (v *visit) inState(name, state string) {
	v.t.Helper()
	v.Until(browser.Exists(fmt.Sprintf("tr:has(td:first-child [href$='name=%s']) .badge", name)) + fmt.Sprintf("?.innerText == %q", state))
}

func startsWithApps(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	for n := range 12 {
		server := api.RedisServer{Name: fmt.Sprint("cache", n)}
		s.redis = append(s.redis, api.RedisServerStatus{RedisServer: server, State: api.ServerRunning, Node: "worker-3"})
		s.addInstances(server.Service(), "worker-3")
	}
	s.addInstances("web", "worker-3")
	v := open(t, b, s, api.Viewer, desktop)

	inOrder := []string{"Release #2", "4f9c2e1a", "by ci", "https://shop.example.com", "Last success 1 h ago", "PostgreSQL 17", "Zone a"}
	rest := v.Shows(inOrder...)
	for _, text := range inOrder {
		var found bool
		if _, rest, found = strings.Cut(rest, text); !found {
			t.Fatalf("%q comes too early", text)
		}
	}
	v.Has("tr:has([href$='name=orders']) [data-title=Primary] [href$=worker-1]")
	v.Has("tr:has([href$='name=shop']) [data-title=Nodes] [href$=worker-3]")
	v.Has("[data-node=worker-3] .chip[href$='name=web']")
}

// followsConditions checks that the overview, the list and the page of a thing agree.
func followsConditions(t *testing.T, b *browser.Browser) {
	reloading := api.UnitStatus{Name: "services-proxy.service", Active: "reloading", Sub: "reload"}
	for _, c := range []struct {
		condition   api.Condition
		page, state string
		top         string
	}{
		{api.CodeServiceStopped.Of("shop", "service shop is stopped"), "services", "stopped", "shop stopped"},
		{api.CodeInstanceChanging.Of("shop", "app-shop-1.service starts"), "services", "deploying", "Deploying"},
		{api.CodeTaskFailed.Of("report", "task report failed"), "services", "failed", "Degraded"},
		{api.CodeRedisFull.Of("cache", "Redis server cache is full").WithNext("add memory"), "redis", "full", "Degraded"},
		{api.CodePostgresConnections.Of("orders", "orders has no free connection"), "postgres", "degraded", "Degraded"},
		{api.CodeMemoryKill.Of("shop", "a process of shop was killed"), "services", "running", "Healthy"},
	} {
		t.Run(string(c.condition.Code), func(t *testing.T) {
			s, name := healthyStack(), c.condition.Subject
			s.node("worker-1").Units = append(s.node("worker-1").Units, reloading)
			s.status.Add(c.condition, ofUnit(api.CodeUnitChanging, "worker-1", "worker-1", reloading))
			v := open(t, b, s, api.Viewer, desktop)

			v.inState(name, c.state)
			v.inTopBar(c.top)
			if text := v.Shows(); strings.Contains(text, ".service") || strings.Contains(text, "services-proxy") {
				t.Errorf("the overview names a unit:\n%s", text)
			}
			v.picture(string(c.condition.Code), "overview")

			v.page(c.page)
			v.inState(name, c.state)
			v.page(c.page + "?name=" + name)
			v.Until(browser.Exists(".heading .badge") + fmt.Sprintf("?.innerText == %q", c.state))
			if c.condition.Severity != api.SeverityProgress {
				v.Shows(c.condition.Message, c.condition.Next)
			}
			v.picture(string(c.condition.Code), c.page+"?name="+name)
		})
	}
}

func hidesDetails(t *testing.T, b *browser.Browser) {
	v := open(t, b, healthyStack(), api.Viewer, desktop)
	for _, address := range []string{"overview", "events"} {
		v.page(address)
		if text := v.Shows("worker-1 has joined"); strings.Contains(text, "services-proxy") {
			t.Errorf("%s shows:\n%s", address, text)
		}
	}
	v.Click("[type=checkbox]")
	v.Shows("services-proxy.service is updated")
}

func namesSources(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	v1, v2 := api.ServiceVersions{"blog-web": "1"}, api.ServiceVersions{"blog-web": "2"}
	s.history.Apps = []string{"blog"}
	s.status.Services = append(s.status.Services, api.ServiceStatus{Name: "blog-web", App: "blog"})
	s.appHistory = api.History{App: "blog", Deployed: "of-blog", Services: v1, Stopped: []string{"blog-web"}, Releases: []api.Release{
		{Number: 6, Services: v1},
		{Number: 7, Services: v2, User: "bob", Commit: api.Commit{Hash: "0123456789ab", Dirty: true}},
		{Number: 8, Services: v1, User: "alice", RollbackTo: 6},
	}}
	v := open(t, b, s, api.Operator, desktop)
	v.Shows("App blog", "Release #8", "rollback to #6", "by alice")

	v.page("deployments", "runner on build-7", "4f9c2e1a", "01234567-dirty", "rollback to #6")
	v.picture("apps", "deployments")
	v.Activate("[aria-label='Roll back app blog to release 7']")
	v.Shows("Service blog-web stays stopped")
	v.confirm(`POST /v1/rollback?app=blog {"number":7,"base":"of-blog"}`)
}

func asksAgain(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	v := open(t, b, s, api.Operator, desktop)
	v.page("deployments")
	v.Activate("[aria-label='Roll back to release 1']")
	v.locked(func() {
		s.history.Deployed, s.history.Services = "second", api.ServiceVersions{"shop": "2", "forum": "1"}
		s.history.Releases[0].RollbackChanges = nil // as from older controllers
		v.refusals[api.PathRollback] = &api.Error{Status: http.StatusConflict, Message: "there is another deployment"}
	})
	v.Activate("dialog [type=submit]")
	v.Shows("Another deployment came first", "removes forum")
	v.Picture("overtaken")

	v.locked(func() { clear(v.refusals) })
	v.confirm(`POST /v1/rollback {"number":1,"base":"second"}`)

	v.Activate("[aria-label='Roll back to release 1']")
	v.locked(func() {
		left := []api.LeftData{{Name: "uploads", Text: "shop no longer has its data at /uploads."}}
		v.refusals[api.PathRollback] = &api.Error{Status: http.StatusConflict, Message: "no", Code: api.ErrorLeavesData, Left: &left}
	})
	v.Activate("dialog [type=submit]")
	v.Shows("Services would lack their data", "no longer has its data at /uploads")
	v.Picture("leaves-data")

	v.locked(func() { clear(v.refusals) })
	v.Until(browser.Exists("dialog [name=uploads]:invalid"))
	v.Until(browser.Exists("dialog [name=uploads]") + ".checked = true")
	v.confirm(`POST /v1/rollback {"number":1,"base":"second","allowDataLoss":"uploads"}`)
}

// inTopBar waits until the top bar shows a state.
func (v *visit) inTopBar(state string) {
	v.t.Helper()
	v.Until(browser.Exists(".topbar .badge") + fmt.Sprintf(".innerText == %q", state))
}

func followsStop(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	shop := &s.status.Services[1]
	shop.Stopped = true
	shop.Instances = 0
	stopped := api.CodeServiceStopped.Of("shop", "service shop is stopped")
	s.status.Settled = false
	s.status.Add(stopped, api.CodeInstanceChanging.Of("shop", "app-shop-1.service stops"))
	v := open(t, b, s, api.Viewer, desktop)
	v.inState("shop", "stopping")
	v.inTopBar("shop stopping")
	if text := v.Shows(); strings.Contains(text, "3 of 0") {
		t.Errorf("the overview shows:\n%s", text)
	}
	v.picture("stopping", "overview")

	v.locked(func() {
		shop.Ready = 0
		s.status.Settled = true
		s.status.Conditions = nil
		s.status.Add(stopped)
	})
	v.inState("shop", "stopped")
	v.inTopBar("shop stopped")
	v.locked(func() {
		s.alarms.Firing = []api.Alarm{{Name: "Test", Severity: api.SeverityWarning, Summary: "a test"}}
	})
	v.inTopBar("shop stopped, 1 alarm")
}

func listsCauseOnce(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	s.status.Add(api.CodeTaskFailed.Of("report", "task report failed"))
	for n := range 81 {
		host := fmt.Sprintf("h%02d.example.com", n)
		s.status.Add(api.CodeHTTPSUnissued.Of(host, "%s has no certificate", host).WithNext("check the issuer"))
	}
	for _, alarm := range []api.Alarm{
		{Name: "TaskFailed", Summary: "repeated", Labels: api.Labels{"service": "report"}},
		{Name: "Degraded", Summary: "repeated", Labels: api.Labels{"code": string(api.CodeHTTPSUnissued)}},
		{Name: "Degraded", Summary: "it has just ended", Labels: api.Labels{"code": string(api.CodeUnitFailing)}},
		{Name: "FewOrders", Summary: "a rule of the user"},
	} {
		alarm.Severity = api.SeverityWarning
		s.alarms.Firing = append(s.alarms.Firing, alarm)
	}

	v := open(t, b, s, api.Viewer, desktop)
	v.Shows("task report failed", "and 78 more", "it has just ended", "a rule of the user")
	v.Until("document.querySelectorAll('.problems li').length == 4")
	v.picture("one-cause", "overview")
}

// followsRollback checks that no release is current until the rollback has worked, as in devctl history.
func followsRollback(t *testing.T, b *browser.Browser) {
	s := healthyStack()
	v := open(t, b, s, api.Operator, desktop)
	v.page("deployments", "#2 current")

	first := s.history.Releases[0].Services
	v.locked(func() {
		s.history.Services = first
		s.status.Settled = false
	})
	v.Shows("#3 rolling out")
	v.Has("[aria-label='Roll back to release 2']")
	if text := v.Shows(); strings.Contains(text, "current") {
		t.Errorf("during the rollback, it shows:\n%s", text)
	}

	v.locked(func() {
		s.history.Releases = append(s.history.Releases, api.Release{Number: 3, Services: first, RollbackTo: 1})
	})
	v.Shows("#3 current")
}
