package controller

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/test/size"
)

// updateOfWeb returns a story in which db and web have worked, and a new version of web was deployed but not assigned yet.
func updateOfWeb(t *testing.T) *story {
	s := newStory(t, api.Service{Name: "db", Image: "db", Instances: 1}, api.Service{Name: "web", Image: "web:1", Instances: 1})
	s.step(0)
	s.state.worked = &worked{Services: slices.Clone(s.state.deployment.Services)}
	s.state.deployment.Services[1].Image = "web:2"
	return s
}

// TestOnlyNewVersionsFail checks that a broken version does not undo the deployment that repairs it.
func TestOnlyNewVersionsFail(t *testing.T) {
	t.Parallel()
	s, l := updateOfWeb(t), &leader{}
	failed := func() (found bool) {
		s.report("web", "failed", "failed", "")
		for range 2 { // the first look only starts the time
			_, _, found = l.failed(s.state, s.state.operations(), s.state.observed())
		}
		return found
	}
	s.state.deployment.Services[1].Patience = -1
	if failed() {
		t.Error("the old version counts")
	}
	s.step(0)
	if !failed() {
		t.Error("the new version does not count")
	}
}

// elapse lets the timers run for a while.
func elapse(d time.Duration, all timers) {
	for key, since := range all {
		all[key] = since.Add(-d)
	}
}

// TestCheckThatHangs has an instance that neither becomes healthy nor fails.
func TestCheckThatHangs(t *testing.T) {
	t.Parallel()
	s, l := updateOfWeb(t), &leader{}
	s.state.deployment.Services[1].Health = &api.HealthCheck{Command: []string{"hang"}, StartPeriod: time.Hour, Interval: time.Minute, Retries: 10}
	s.step(0)
	for _, step := range []struct {
		after time.Duration
		sub   string
		fails bool
	}{
		{0, "stop", false}, {2 * time.Hour, "start-post", false}, // the old version stops slowly
		{time.Hour, "start", false}, {9 * time.Minute, "start-post", false}, {time.Minute, "start-post", true},
	} {
		elapse(step.after, l.starting)
		s.report("web", "activating", step.sub, "")
		if _, _, found := l.failed(s.state, nil, s.state.observed()); found != step.fails {
			t.Errorf("after %s more, it has failed: %v", step.after, found)
		}
	}
}

// TestPortThatStaysClosed has a new version without a check that never listens.
func TestPortThatStaysClosed(t *testing.T) {
	t.Parallel()
	s, l := updateOfWeb(t), &leader{}
	s.step(0)
	s.report("web", "activating", "start-post", "")
	for _, want := range []string{"", "It has not opened a port within 2m0s"} {
		if u, _, found := l.failed(s.state, nil, s.state.observed()); found != (want != "") || !strings.Contains(u.Message, want) {
			t.Errorf("it has failed: %v, with %q, want %q", found, u.Message, want)
		}
		elapse(firstHealth, l.starting)
	}
}

// TestProbation has a new version without a check that crashes after a moment. It must not replace the other instances.
func TestProbation(t *testing.T) {
	t.Parallel()
	s, l := updateOfWeb(t), &leader{}
	s.step(0)
	web := s.state.assignments[1]
	for _, step := range []struct {
		after  time.Duration
		active string
		done   bool
	}{{0, "active", false}, {0, "activating", false}, {probation, "active", false}, {probation, "active", true}} {
		elapse(step.after, l.running)
		s.report("web", step.active, "", "")
		if now := l.observed(s.state); now.Done(web) != step.done || s.state.works(nil, now) != step.done {
			t.Errorf("%+v: got %+v", step, now.Unproven)
		}
	}
}

// TestOldVersionIsNotBlamed has a node that reports the failure of the new version for a while after the rollback.
func TestOldVersionIsNotBlamed(t *testing.T) {
	t.Parallel()
	s := updateOfWeb(t)
	s.step(0)
	s.report("web", "failed", "failed", "")
	_, s.state.told = narrate(s.state, api.Status{}, nil, s.now)
	s.state.deployment.Services = s.state.worked.Services
	s.step(0)
	for range 3 {
		if _, s.state.told = narrate(s.state, api.Status{}, nil, s.now); s.state.fails(s.state.assignments[1]) {
			t.Fatal("the old version has failed before it was started")
		}
	}
}

// TestTaskSurvivesRollback adds a task that succeeds, together with a service that fails.
func TestTaskSurvivesRollback(t *testing.T) {
	t.Parallel()
	seed := api.Service{Name: "seed", Image: "image", Trigger: &api.Trigger{Attempts: 1}}
	s := newStory(t, seed)
	s.state.worked = &worked{}
	s.expect("when it is new", s.step(0), "seed")
	s.report("seed", "active", "exited", "")
	s.step(time.Second)
	for _, step := range []struct {
		undone *api.Rollback
		want   []string
	}{{&api.Rollback{}, nil}, {nil, []string{"seed"}}} { // the second time, the user has removed it
		s.state.deployment.Services, s.state.worked.Undone = nil, step.undone
		s.step(time.Second)
		s.state.deployment.Services, s.state.worked.Undone = []api.Service{seed}, nil
		s.expect("when it is deployed again", s.step(time.Second), step.want...)
	}
}

// TestWorksWithoutUnchangedService checks that an update is complete while another service waits for its node. Otherwise, a crash
// could undo the update days later.
func TestWorksWithoutUnchangedService(t *testing.T) {
	t.Parallel()
	s := updateOfWeb(t)
	s.step(0)
	if s.state.works(nil, s.state.observed()) {
		t.Error("it works before web is ready")
	}
	s.report("web", "active", "running", "")
	if !s.state.works(nil, s.state.observed()) {
		t.Error("it waits for db")
	}
}

// TestRollback deploys a new version of a service together with another service that fails. Everything must run as before.
// Then the same deployment works.
func TestRollback(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, nil) // there is no Redis
	cli := c.admin()
	d := testDeployment(1, 0)
	d.Redis, d.Endpoint, d.Balancer.Instances = api.RedisSpec{}, api.EndpointSpec{}, 0
	main, worker := d.Nodes[0], d.Nodes[1]
	startAgent(t, c, main, c.issue(main.Name, "devctl:main"))
	cert, _ := c.join(worker)
	agent := startAgent(t, c, worker, cert)
	secrets := map[string]string{api.InstancePrefix + "old": "old", api.InstancePrefix + "new": "new"}
	last := ""
	deploy := func(services ...api.Service) string {
		t.Helper()
		d.Services = services
		answer, err := cli.Deploy(t.Context(), api.DeployRequest{Deployment: d, Secrets: secrets, Base: last}) // perhaps undone by now
		if err != nil {
			t.Fatal(err)
		}
		last = answer.Revision
		return last
	}
	runs := func(images ...string) {
		t.Helper()
		assigned, err := cli.Assignments(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, a := range assigned.Assignments {
			for word := range strings.FieldsSeq(a.Text) {
				if a.Instance != nil && strings.HasPrefix(word, "image:") {
					got = append(got, word)
				}
			}
		}
		if diff := cmp.Diff(images, got); diff != "" {
			t.Errorf("images of the services (-want +got):\n%s", diff)
		}
	}
	service := func(name, image, secret string) api.Service {
		return api.Service{Name: name, Image: image, Instances: 1, Patience: 5, Environment: map[string]string{"KEY": "${secret:" + api.InstancePrefix + secret + "}"}}
	}

	before := service("db", "image:1", "old")
	deploy(before)
	eventuallyStatus(t, cli, func(st api.Status) error {
		if !st.Settled {
			return errors.New("not settled")
		}
		return nil
	})
	agent.mu.Lock()
	agent.broken["app-web-1.service"] = "no such colour"
	agent.mu.Unlock()
	delete(secrets, api.InstancePrefix+"old")
	failed := deploy(service("db", "image:2", "new"), service("web", "image:3", "new"))
	st := eventuallyStatus(t, cli, func(st api.Status) error {
		if st.Rollback == nil || !st.Settled {
			return fmt.Errorf("settled %v, rollback %+v", st.Settled, st.Rollback)
		}
		return nil
	})
	want := api.Rollback{Deployed: failed, Unit: "app-web-1.service", Node: worker.Name, Log: "no such colour"}
	if *st.Rollback != want || st.Deployed == failed {
		t.Errorf("deployment %s runs instead of %s: %+v", st.Deployed, failed, st.Rollback)
	}
	runs("image:1")
	agent.mu.Lock()
	clear(agent.broken)
	agent.mu.Unlock()
	deploy(d.Services...)
	eventuallyStatus(t, cli, func(st api.Status) error {
		if st.Rollback != nil || !st.Settled || st.Deployed != failed {
			return fmt.Errorf("settled %v, deployment %s, rollback %+v", st.Settled, st.Deployed, st.Rollback)
		}
		return nil
	})
	runs("image:2", "image:3")

	// A service that ends by itself comes before those that wait for it. If it fails, everything stays as it was.
	migrate, web := service("migrate", "image:4", "new"), service("web", "image:5", "new")
	migrate.Instances, migrate.Trigger = 0, &api.Trigger{Attempts: 1}
	web.DependsOn = []api.Dependency{{Service: "migrate", Ended: true}}
	for i, version := range []string{"image:4", "image:6"} {
		migrate.Image, web.Image = version, fmt.Sprintf("image:web-%d", i)
		name := fmt.Sprintf("app-migrate_run-%d.service", 2*i+1)
		agent.mu.Lock()
		agent.broken[name] = "no such table"
		agent.mu.Unlock()
		deploy(service("db", "image:2", "new"), migrate, web)
		st = eventuallyStatus(t, cli, func(st api.Status) error {
			if st.Rollback == nil || !st.Settled {
				return fmt.Errorf("settled %v, rollback %+v", st.Settled, st.Rollback)
			}
			return nil
		})
		if st.Rollback.Unit != name || st.Rollback.Log != "no such table" {
			t.Errorf("the rollback is %+v", st.Rollback)
		}
		before := "image:3"
		if i > 0 {
			before = "image:web-0"
		}
		runs("image:2", before)
		deploy(service("db", "image:2", "new"), migrate, web)
		eventuallyStatus(t, cli, func(st api.Status) error {
			if st.Rollback != nil || !st.Settled {
				return fmt.Errorf("settled %v, rollback %+v", st.Settled, st.Rollback)
			}
			return nil
		})
		runs("image:2", web.Image)
	}

	// A service that breaks later does not hold up the update of another one.
	agent.mu.Lock()
	agent.broken["app-db-1.service"] = "no space left"
	agent.mu.Unlock()
	web.Image = "image:7"
	updated := deploy(service("db", "image:2", "new"), migrate, web)
	eventuallyStatus(t, cli, func(st api.Status) error {
		if st.Deployed != updated || !st.Settled || !strings.Contains(fmt.Sprint(st.Problems), "app-db-1") {
			return fmt.Errorf("settled %v, problems %q", st.Settled, st.Problems)
		}
		return nil
	})
	runs("image:2", web.Image)
	if run, err := cli.Run(t.Context(), api.RunRequest{Service: "migrate"}); err != nil || run.Number != 5 {
		t.Errorf("another run is %+v: %v", run, err)
	}
	eventuallyStatus(t, cli, func(st api.Status) error {
		if last := st.Services[1].Last; last == nil || last.Number != 5 {
			return fmt.Errorf("the last run is %+v", last)
		}
		return nil
	})
	if _, err := cli.Run(t.Context(), api.RunRequest{Service: "web"}); err == nil {
		t.Error("a service that runs all the time was run once")
	}
}
