package controller

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/base/version"
	"devctl/internal/controller/controllertest"
	"devctl/internal/planner"
	"devctl/test/poll"
	"devctl/test/size"
)

// hostedStack has one worker for a service with a host and a check.
type hostedStack struct {
	t          *testing.T
	cli        *api.Client
	deployment api.Deployment
	agent      *testAgent
}

func startHosted(t *testing.T) *hostedStack {
	size.Long(t, "it waits for the controllers' timers")
	t.Parallel()
	c := newCluster(t, 1)
	c.control(1, nil) // there is no Redis

	d := controllertest.Deployment(1, 0)
	d.Redis = api.RedisSpec{}
	d.Endpoint = api.EndpointSpec{}
	d.Balancer.Instances = 0
	main := d.Nodes[0]
	worker := d.Nodes[1]
	startAgentOf(t, version.Version, c, main, c.issue(main.Name, "devctl:main"))
	cert, _ := c.join(worker)
	return &hostedStack{t: t, cli: c.admin(), deployment: d, agent: startAgentOf(t, version.Version, c, worker, cert)}
}

// send deploys an image, and returns the revision.
func (s *hostedStack) send(image string) string {
	s.t.Helper()
	s.deployment.Services = []api.Service{{
		Name: "web", Image: image, Instances: 1, StartFirst: true, Patience: 1,
		Ports: []api.ServicePort{{Target: 80}},
		Sites: []api.Site{{Host: "web.test"}},
		Check: &api.URLCheck{Port: 80, Path: "/", Interval: time.Second, Tolerance: 3},
	}}
	answer, err := s.cli.Deploy(s.t.Context(), api.DeployRequest{Deployment: s.deployment})
	if err != nil {
		s.t.Fatal(err)
	}
	return answer.Revision
}

// release waits for what `devctl deploy` waits for.
func (s *hostedStack) release(image string) api.Status {
	s.t.Helper()
	revision := s.send(image)
	return eventuallyStatus(s.t, s.cli, func(st api.Status) error {
		if st.Deployed != revision || !st.Settled {
			return errors.New("it is not settled")
		}
		return nil
	})
}

// runs fails unless the instances have these images, in the order of their names.
func (s *hostedStack) runs(want ...string) error {
	now, err := s.cli.Assignments(s.t.Context())
	if err != nil {
		return err
	}

	var got []string
	isImage := func(word string) bool { return strings.HasPrefix(word, "image:") }
	for _, a := range now.Assignments {
		image, _ := lists.Find(strings.Fields(a.Text), isImage)
		if a.Retires() {
			got = append(got, image+" retires")
		} else if a.Instance != nil {
			got = append(got, image)
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, want) {
		return fmt.Errorf("the instances are %q, want %q", got, want)
	}
	return nil
}

func TestNoDeploymentWaitsForOldPages(t *testing.T) {
	s := startHosted(t)
	s.release("image:1")
	for _, step := range []struct{ image, retiring string }{
		{image: "image:2", retiring: "image:1 retires"},
		{image: "image:3", retiring: "image:2 retires"},
		{image: "image:2", retiring: "image:3 retires"},
	} {
		begun := time.Now()
		st := s.release(step.image)
		want := []string{step.image, step.retiring}
		slices.Sort(want)
		err := s.runs(want...)
		if err != nil && time.Since(begun) > planner.Retirement { // on a busy machine, the retirement may be over
			err = s.runs(step.image)
		}
		if err != nil {
			t.Errorf("after the release of %s: %v", step.image, err)
		}
		if web := st.Services[0]; web.Ready != 1 || web.Outdated != 0 {
			t.Errorf("after the release of %s, the status has %+v", step.image, web)
		}
	}

	if history, err := s.cli.Releases(t.Context()); err != nil || len(history.Releases) < 4 {
		t.Errorf("the history has %d releases: %v", len(history.Releases), err)
	}
	poll.Until(t, "the old instance has stopped", func() error { return s.runs("image:2") })

	s.agent.mu.Lock()
	defer s.agent.mu.Unlock()
	if len(s.agent.retired) != 3 {
		t.Errorf("these units have retired: %v", s.agent.retired)
	}
}

func TestABadReleaseRetiresNothing(t *testing.T) {
	s := startHosted(t)
	s.release("image:1")
	s.release("image:2")

	s.agent.mu.Lock()
	s.agent.erring = "image:3"
	s.agent.mu.Unlock()
	bad := s.send("image:3")
	eventuallyStatus(t, s.cli, func(st api.Status) error {
		if st.Deployed == bad && st.Settled {
			t.Fatal("the bad release has settled")
		}
		if st.Rollback == nil || st.Rollback.Deployed != bad || !st.Settled {
			return errors.New("it is not rolled back")
		}
		return nil
	})
	if err := s.runs("image:2"); err != nil {
		t.Error(err)
	}
}
