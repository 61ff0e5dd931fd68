package controller

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/test/poll"
)

// releaseWithMigration deploys a service and a migration from one image, on top of a revision.
func (a simApp) releaseWithMigration(image, base string) {
	a.t.Helper()
	migrate := api.Service{Name: a.client.App + "-migrate", Image: image, Trigger: &api.Trigger{Attempts: 1, Timeout: 60}}
	web := api.Service{Name: a.service, Image: image, Instances: 1, Patience: 120}
	web.Health = &api.HealthCheck{Command: []string{"true"}, Interval: time.Second, Timeout: time.Second, Retries: 3}
	a.must(a.client.DeployServices(a.t.Context(), api.ServicesRequest{Services: []api.Service{migrate, web}, Base: base}))
}

// crashUntil lets the app crash every few seconds, until its status has the failure of a release.
func (a simApp) crashUntil(what string) (failure api.Condition) {
	a.t.Helper()
	begun := time.Now()
	poll.Until(a.t, what, func() error {
		st, err := a.client.Status(a.t.Context())
		if err != nil {
			return err
		}
		var found bool
		if failure, found = st.Conditions.Find(a.service, api.CodeReleaseFailed); found {
			return nil
		}
		for _, server := range a.servers {
			server.crashInARow("app-"+a.service+"-1.service", 2+int(time.Since(begun)/(4*time.Second)))
		}
		return fmt.Errorf("the problems are %q", st.Problems)
	})
	return failure
}

func TestALateFailureRollsItsAppBack(t *testing.T) {
	s := startServers(t)
	shop, wiki := s.addApp("shop"), s.addApp("wiki")
	for i, image := range []string{"image:1", "image:2"} {
		for _, app := range []simApp{shop, wiki} {
			app.releaseWithMigration(image, app.history().Deployed)
			app.await(image, i+1)
		}
	}
	prepared := wiki.history().Deployed

	s.stopLeader()
	shop.client, wiki.client = s.admin(), s.admin()
	shop.client.App, wiki.client.App = "shop", "wiki"
	if failure := wiki.crashUntil("the wiki is rolled back"); failure.App != "wiki" || failure.Severity != api.SeverityDegraded {
		t.Errorf("the condition is %+v", failure)
	}
	wiki.await("image:1", 3)
	shop.await("image:2", 2)

	if all := wiki.history().Releases; all[1].Failed != wiki.service || all[2].RollbackTo != 1 || all[2].User != "controllers" {
		t.Errorf("the history is %+v", all)
	}
	waitEvent(t, s.events(s.admin()), "release 3 of app wiki is live as a rollback to release 1: it changes ")
	st := eventuallyStatus(t, wiki.client, settled)
	if st.Rollback == nil || st.Rollback.Release != 2 || st.Rollback.To != 1 || len(st.Conditions.With(api.CodeReleaseFailed)) != 1 {
		t.Errorf("the rollback is %+v, with %q", st.Rollback, st.Problems)
	}
	ranAgain := func(s api.ServiceStatus) bool { return s.Running != nil || s.Last != nil && s.Last.Number > 4 }
	if slices.ContainsFunc(st.Services, ranAgain) {
		t.Errorf("the old migration has run again: %+v", st.Services)
	}

	wiki.releaseWithMigration("image:3", prepared)
	wiki.await("image:3", 4)
	if st := eventuallyStatus(t, wiki.client, settled); len(st.Conditions.With(api.CodeReleaseFailed)) > 0 {
		t.Errorf("the next release has the problems %q", st.Problems)
	}
}

func TestAFailedReleaseReturnsIfTheOldOneIsWorse(t *testing.T) {
	s := startServers(t)
	wiki := s.addApp("wiki")
	for i, image := range []string{"image:old", "image:new"} {
		wiki.releaseWithMigration(image, wiki.history().Deployed)
		wiki.await(image, i+1)
	}
	for _, server := range s.servers {
		server.mu.Lock()
		server.erring = "image:old" // it cannot use the new schema
		server.mu.Unlock()
	}

	wiki.crashUntil("the wiki is rolled back")
	eventuallyStatus(t, wiki.client, func(st api.Status) error {
		if st.Rollback != nil || len(st.Conditions.With(api.CodeReleaseFailed)) != 1 {
			return fmt.Errorf("the rollback is %+v, with %q", st.Rollback, st.Problems)
		}
		return nil
	})
	wiki.await("image:new", 2)
}

func TestARollbackLeavesADatabaseItsNewImage(t *testing.T) {
	s := startServers(t)
	release := func(mysql, web string) {
		check := &api.HealthCheck{Command: []string{"true"}, Interval: time.Second, Timeout: time.Second, Retries: 3}
		s.deployment.Services = []api.Service{
			{Name: "db", Image: mysql, Instances: 1, Health: check, Volumes: []api.Volume{{Name: "db", Target: "/var/lib/mysql"}}},
			{Name: "web", Image: web, Instances: 1, Health: check, Patience: 1, DependsOn: []api.Dependency{{Service: "db", Healthy: true}}},
		}
		s.deploy()
	}
	s.deployment.Disks = map[string]api.Disk{}
	for name, server := range s.servers {
		s.deployment.Disks[name] = api.Disk{ID: "disk-of-" + name, Device: api.VolumesDir}
		server.mu.Lock()
		server.erring = "web:2"
		server.mu.Unlock()
	}
	release("mysql:8.0", "web:1")
	eventuallyStatus(t, s.cli, settled)

	release("mysql:8.4", "web:1") // this stack has no backups
	eventuallyStatus(t, s.cli, func(st api.Status) error {
		if st.Rollback == nil || st.Rollback.Kept != "" || !strings.Contains(st.Rollback.Log, "allow db no-backup") || !st.Settled {
			return fmt.Errorf("the rollback is %+v, with %q", st.Rollback, st.Problems)
		}
		return nil
	})
	if err := s.cli.Allow(t.Context(), api.AllowRequest{Service: "web", Change: api.NoBackup}); err == nil {
		t.Error("a service without a database gets an exception")
	}
	if err := s.cli.Allow(t.Context(), api.AllowRequest{Service: "db", Change: api.NoBackup}); err != nil {
		t.Fatal(err)
	}

	release("mysql:8.4", "web:2")
	eventuallyStatus(t, s.cli, func(st api.Status) error {
		if st.Rollback == nil || st.Rollback.Kept != "db" || !st.Settled {
			return fmt.Errorf("the rollback is %+v, with %q", st.Rollback, st.Problems)
		}
		return nil
	})
	now, err := s.cli.Services(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	if db, web := now.Deployment.Service("db"), now.Deployment.Service("web"); db.Image != "mysql:8.4" || web.Image != "web:1" {
		t.Errorf("db has %s, and web %s", db.Image, web.Image)
	}

	history, err := s.cli.Releases(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	last := history.Releases[len(history.Releases)-1].Number
	_, err = s.cli.RollBack(t.Context(), api.RollbackRequest{Number: last, Base: history.Deployed})
	if !controllertest.Refused(err, http.StatusConflict, "db would run mysql:8.0 on files") {
		t.Errorf("a user's rollback has the error %v", err)
	}
}
