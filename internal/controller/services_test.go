package controller

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/controller/controllertest"
	"devctl/test/size"
)

// TestRollback deploys a new version of a service together with another service that fails. Everything must run as before.
// Then the same deployment works.
func TestRollback(t *testing.T) {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, nil) // there is no Redis
	cli := c.admin()
	d := controllertest.Deployment(1, 0)
	d.Redis, d.Endpoint, d.Balancer.Instances = api.RedisSpec{}, api.EndpointSpec{}, 0
	main, worker := d.Nodes[0], d.Nodes[1]
	startAgentOf(t, version.Version, c, main, c.issue(main.Name, "devctl:main"))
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
	want := api.Rollback{
		Deployed: failed, Service: "web", Unit: "app-web-1.service", Node: worker.Name, Log: "no such colour",
	}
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
	if run, err := cli.Run(t.Context(), api.RunRequest{Service: "web", Hold: true}); err != nil || !run.Hold {
		t.Errorf("the held run for a command is %+v: %v", run, err)
	}
}
