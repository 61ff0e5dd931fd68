package controller

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/etcd/discovery"
	"devctl/internal/etcd/discovery/etcdtest"
	"devctl/internal/kinds/plan"
	"devctl/test/poll"
)

// story is a cluster that changes step by step.
type story struct {
	t     *testing.T
	state state
	now   time.Time
}

func newStory(t *testing.T, services ...api.Service) *story {
	t.Helper()
	s := &story{t: t, now: time.Date(2026, 3, 1, 2, 59, 0, 0, time.UTC)}
	s.state = state{deployment: &api.Deployment{Stack: "dev", Services: services}, units: map[string]map[string]api.UnitStatus{}}
	for _, name := range []string{"worker-1", "worker-2"} {
		id := api.Identity{Name: name, Role: api.RoleWorker, Zone: "a", Address: "198.18.0.2" + name[len(name)-1:]}
		s.state.deployment.Nodes = append(s.state.deployment.Nodes, id)
		s.state.nodes = append(s.state.nodes, api.NodeRecord{Identity: id})
		s.state.units[name] = map[string]api.UnitStatus{}
	}
	return s
}

// step lets some time pass. It carries out what the runs need, and returns which ones are due: their service and arguments.
func (s *story) step(after time.Duration) []string {
	s.t.Helper()
	s.now = s.now.Add(after)
	s.state.runs, _ = s.state.runs.next(s.state, s.now)
	s.state.assignments = nil
	for _, op := range plan.Assignments(s.state.target(), nil) {
		if op.Assignment.Instance != nil {
			s.state.assignments = append(s.state.assignments, op.Assignment)
		}
	}
	var due []string
	for _, run := range s.state.runs.Due {
		due = append(due, strings.Join(append([]string{run.Service}, run.Args...), " "))
	}
	return due
}

// report sets what the nodes say about all units of a service.
func (s *story) report(service, active, sub, message string) {
	for _, a := range s.state.assignments {
		if a.Service == service {
			s.state.units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Active: active, Sub: sub, Message: message, Hash: a.Hash}
		}
	}
}

func (s *story) expect(what string, got []string, want ...string) {
	s.t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		s.t.Errorf("%s: due (-want +got):\n%s", what, diff)
	}
}

func TestSchedule(t *testing.T) {
	t.Parallel()
	s := newStory(t, api.Service{Name: "clean", Image: "image", Trigger: &api.Trigger{Schedule: "0 3 * * *", Attempts: 1}})
	s.expect("when it is new", s.step(0))
	s.expect("a moment before", s.step(59*time.Second))
	s.expect("at its time", s.step(time.Second), "clean")
	s.expect("while it runs", s.step(time.Minute), "clean")
	s.report("clean", "active", "exited", "")
	s.expect("when it has ended", s.step(time.Second))
	s.expect("when the clock jumps back", s.step(-time.Hour))
	s.expect("when it is right again", s.step(time.Hour))
	s.expect("before the next time", s.step(23*time.Hour))
	s.expect("after a week without a leader", s.step(7*24*time.Hour), "clean")
	s.report("clean", "failed", "failed", "disk is full")
	s.expect("when it has failed", s.step(time.Second))
	if last := s.state.runs.Last["clean"]; last.Error != "disk is full" || last.Number != 2 {
		t.Errorf("the last run: %+v", last)
	}
	s.expect("until the next time", s.step(50*time.Minute))
	s.state.deployment.Services[0].Trigger = &api.Trigger{Schedule: "0 1 * * *", Attempts: 1}
	s.expect("after a new schedule, whose time has passed today", s.step(time.Second))
}

// TestLogsGetNoSecrets has a service whose last log line looks like a placeholder for a secret. An alert contains this line, and
// the agent must not fill in the secret there.
func TestLogsGetNoSecrets(t *testing.T) {
	t.Parallel()
	s := newStory(t,
		api.Service{Name: "alert", Image: "image", Trigger: &api.Trigger{Watches: []string{"web"}, Attempts: 1}},
		api.Service{Name: "web", Image: "image", Instances: 1})
	s.step(0)
	s.report("web", "active", "running", "")
	s.step(time.Second)
	s.report("alert", "active", "exited", "")
	s.step(time.Second)
	s.report("web", "failed", "failed", "user ${secret:redis-check} is unknown")
	s.step(time.Second)
	told := false
	for _, a := range s.state.assignments {
		for _, f := range a.Files {
			told = told || strings.Contains(f.Content, "redis-check")
			if strings.Contains(f.Content, "${secret:") {
				t.Errorf("%s of %s gets a secret:\n%s", f.Path, a.Unit, f.Content)
			}
		}
	}
	if !told {
		t.Error("the alert does not contain the log line")
	}
}

func TestWatch(t *testing.T) {
	t.Parallel()
	s := newStory(t,
		api.Service{Name: "alert", Image: "image", Trigger: &api.Trigger{Watches: []string{"web"}, Attempts: 1}},
		api.Service{Name: "other", Image: "image", Instances: 1},
		api.Service{Name: "web", Image: "image", Instances: 1})
	ended := func() {
		for len(s.state.runs.Due) > 0 {
			s.report("alert", "active", "exited", "")
			s.step(time.Second)
		}
	}
	s.step(0)
	s.report("other", "active", "running", "")
	s.expect("while it starts", s.step(time.Second))
	s.report("web", "active", "running", "")
	s.expect("when it is up", s.step(time.Second), "alert web 198.18.0.22 up")
	ended()
	s.report("other", "failed", "failed", "")
	s.expect("when a service fails without watchers", s.step(time.Second))
	s.report("web", "deactivating", "stop-post", "")
	s.expect("while it ends", s.step(time.Second))
	s.report("web", "activating", "auto-restart", "no memory")
	s.expect("when it has failed", s.step(time.Second), "alert web 198.18.0.22 down")
	if reason := s.state.runs.Due[0].Reason; reason != "app-web-1.service on worker-2 is down: no memory" {
		t.Errorf("the reason is %q", reason)
	}
	s.report("web", "active", "running", "")
	s.expect("when it is up again, before the first run has ended", s.step(time.Second), "alert web 198.18.0.22 down", "alert web 198.18.0.22 up")
	ended()

	nodes := s.state.nodes
	s.state.nodes = nodes[:1]
	s.expect("when its machine is lost", s.step(time.Second), "alert web 198.18.0.22 down")
	if node := s.state.runs.Due[0].Node; node != "worker-1" {
		t.Errorf("it runs on %s", node)
	}
	ended()
	s.state.nodes = nodes
	s.expect("when the machine is back", s.step(time.Second), "alert web 198.18.0.22 up")
	ended()

	s.state.nodes[1].ID = "another"
	s.expect("when another machine has replaced it at once", s.step(time.Second), "alert web 198.18.0.22 down")
	s.expect("a moment later", s.step(time.Second), "alert web 198.18.0.22 down", "alert web 198.18.0.22 up")
	ended()

	s.state.nodes[1].Leaving = true
	s.step(time.Second)
	s.state.nodes = nodes[:1]
	s.expect("when its machine is stopped in order", s.step(time.Second))
	nodes[1].Leaving = false
	s.state.nodes = nodes
	s.expect("when that machine is back", s.step(time.Second))
	s.report("web", "inactive", "dead", "")
	s.expect("when somebody stops it", s.step(time.Second))
	s.report("web", "active", "running", "")
	s.step(time.Second)

	s.state.runs.Marks = map[string]string{"web": api.MarkDown}
	s.expect("when somebody marks it down", s.step(time.Second), "alert web 198.18.0.22 down")
	s.state.runs.Marks = nil
	s.expect("when the mark is gone", s.step(time.Second), "alert web 198.18.0.22 down", "alert web 198.18.0.22 up")
	ended()

	s.state.runs.Marks, s.state.nodes[1].ID = map[string]string{"web": api.MarkUp}, "a third"
	s.expect("when its machine is replaced while it is marked up", s.step(time.Second))
	s.state.runs.Marks = nil
	s.expect("when that mark is gone", s.step(time.Second))

	s.state.deployment.Services[2].Image = "image:2"
	s.expect("when there is a new version", s.step(time.Second))
	s.report("web", "activating", "start", "")
	s.expect("while the new version starts", s.step(time.Second))
	s.report("web", "active", "running", "")
	s.expect("when the new version is up", s.step(time.Second))
	s.state.deployment.Services[2].StartFirst = true
	s.step(time.Second)
	s.report("web", "active", "running", "")
	s.expect("when a successor with another name is up", s.step(time.Second))
	s.state.deployment.Services = s.state.deployment.Services[:2]
	s.expect("when it is removed", s.step(time.Second))
}

func TestOncePerVersion(t *testing.T) {
	t.Parallel()
	s := newStory(t, api.Service{Name: "migrate", Image: "image:1", Trigger: &api.Trigger{Attempts: 1}})
	s.expect("when it is new", s.step(0), "migrate")
	s.report("migrate", "active", "exited", "")
	s.expect("when it has ended", s.step(time.Second))
	if diff := cmp.Diff([]string{"migrate"}, s.state.ended()); diff != "" {
		t.Errorf("ended (-want +got):\n%s", diff)
	}
	s.state.deployment.Services[0].Archive = "${secret:app-migrate-image-0123456789ab}"
	s.expect("with a new URL of its image", s.step(time.Second))
	s.state.deployment.Services[0].Image = "image:2"
	s.expect("with a new version", s.step(time.Second), "migrate")
	s.report("migrate", "failed", "failed", "no such table")
	s.expect("when this one has failed", s.step(time.Second))
	if ended := s.state.ended(); len(ended) > 0 {
		t.Errorf("ended: %s", ended)
	}
	s.state.deployment.Services[0].Image = "image:1"
	s.expect("with the version that worked", s.step(time.Second))

	s.state.worked = &worked{Services: slices.Clone(s.state.deployment.Services)}
	s.state.deployment.Services[0].Image = "image:3"
	s.expect("with the next version", s.step(time.Second), "migrate")
	s.report("migrate", "active", "exited", "")
	s.expect("when this one has ended", s.step(time.Second))
	s.state.deployment.Services = s.state.worked.Services
	s.expect("after a rollback", s.step(time.Second))
	if diff := cmp.Diff([]string{"migrate"}, s.state.ended()); diff != "" {
		t.Errorf("ended after a rollback (-want +got):\n%s", diff)
	}

	next := []api.Service{{Name: "migrate", Image: "image:4", Trigger: &api.Trigger{Attempts: 1}}}
	s.state.deployment.Services = next
	s.expect("with a version that has to wait", s.step(time.Second), "migrate")
	s.state.deployment.Services, s.state.assignments = s.state.worked.Services, nil
	s.expect("after a rollback before its start", s.step(time.Second))
	s.state.deployment.Services = next
	s.expect("when it is deployed again", s.step(time.Second), "migrate")
}

// watchedStory returns a story in which web is up, and its watcher knows that.
func watchedStory(t *testing.T) *story {
	s := newStory(t,
		api.Service{Name: "alert", Image: "image", Trigger: &api.Trigger{Watches: []string{"web"}, Attempts: 1}},
		api.Service{Name: "web", Image: "image", Instances: 1})
	s.step(0)
	s.report("web", "active", "running", "")
	s.step(time.Second)
	s.report("alert", "active", "exited", "")
	s.expect("at the start", s.step(time.Second))
	return s
}

func TestPlannedStopWithoutEnd(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*story){
		"a stop":    func(s *story) { s.report("web", "inactive", "dead", "") },
		"an update": func(s *story) { s.state.deployment.Services[1].Image = "image:2" },
	} {
		s := watchedStory(t)
		stop(s)
		s.step(time.Second)
		s.step(time.Second)
		s.expect(name+", at first", s.step(9*time.Minute))
		s.expect(name+", later", s.step(time.Minute), "alert web 198.18.0.21 down")
		s.report("web", "active", "running", "")
		s.expect(name+", when it is back", s.step(time.Hour), "alert web 198.18.0.21 down", "alert web 198.18.0.21 up")
	}
}

// TestWatchDrainedSingleton has a singleton that ends on one worker before it starts on the other.
func TestWatchDrainedSingleton(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]string{"active": "alert web 198.18.0.22 up", "activating": "alert web 198.18.0.22 down"} {
		s := watchedStory(t)
		s.state.deployment.Services[1].Singleton = true
		s.state.drains, s.state.assignments = map[string]string{"worker-1": ""}, nil
		s.expect("between the workers", s.step(time.Second))
		s.expect("while it starts", s.step(time.Second))
		s.report("web", state, "", "")
		s.expect("when it is "+state, s.step(maxPlanned), want)
		s.expect("later", s.step(time.Minute), want)
	}
}

// TestSlowSuccessor has a new version that does not get ready, while the old one serves.
func TestSlowSuccessor(t *testing.T) {
	t.Parallel()
	s := watchedStory(t)
	successor := s.state.assignments[0]
	successor.Unit, successor.Hash = "app-web-1-abcdef.service", "new"
	for range 3 {
		s.state.assignments = append(s.state.assignments, successor)
		s.expect("while the old version serves", s.step(time.Hour))
	}
}

func TestMarkOfRemovedService(t *testing.T) {
	t.Parallel()
	s := watchedStory(t)
	s.state.runs.Marks = map[string]string{"web": api.MarkUp, "gone": api.MarkDown}
	next, _ := s.state.runs.next(s.state, s.now)
	if diff := cmp.Diff(map[string]string{"web": api.MarkUp}, next.Marks); diff != "" || same(next, s.state.runs) {
		t.Errorf("the stored marks (-want +got):\n%s", diff)
	}
}

func TestRunsAvoidDrainedWorkers(t *testing.T) {
	t.Parallel()
	for want, drains := range map[string]map[string]string{
		"worker-1": {"worker-2": ""},
		"worker-2": {"worker-1": "", "worker-2": ""},
	} {
		s := newStory(t, api.Service{Name: "migrate", Image: "image", Trigger: &api.Trigger{Attempts: 1}})
		s.state.drains = drains
		s.step(0)
		if due := s.state.runs.Due; len(due) != 1 || due[0].Node != want {
			t.Errorf("with %v drained, the runs are %+v, want one on %s", drains, due, want)
		}
	}
}

// TestWatchLostElasticWorker loses a worker that then is no longer part of the stack.
func TestWatchLostElasticWorker(t *testing.T) {
	t.Parallel()
	s := watchedStory(t)
	lost := s.state.deployment.Nodes[0]
	s.state.told.Nodes = map[string]toldNode{lost.Name: {Elastic: &lost}}
	s.state.deployment.Nodes, s.state.nodes = s.state.deployment.Nodes[1:], s.state.nodes[1:]
	s.expect("when it is lost", s.step(time.Second), "alert web "+lost.Address+" down")
}

// TestHeldRun checks that a run which only holds the files for another command does not count as the migration.
func TestHeldRun(t *testing.T) {
	t.Parallel()
	s := newStory(t, api.Service{Name: "migrate", Image: "image", Command: []string{"drop-tables"}, Trigger: &api.Trigger{Attempts: 1}})
	s.state.runs.add(s.state, api.Run{Service: "migrate", Hold: true})
	s.expect("with the run of the new version", s.step(0), "migrate", "migrate")
	if all := s.state.assignments; len(all) != 1 || strings.Contains(all[0].Text, "drop-tables") {
		t.Errorf("the assignments are %+v", all)
	}
	s.report("migrate", "active", "exited", "")
	s.expect("when the command has ended", s.step(time.Second), "migrate")
	if ended := s.state.ended(); len(ended)+len(s.state.runs.Last) > 0 {
		t.Errorf("%v has ended, with %+v", ended, s.state.runs.Last)
	}
}

// TestRunKeepsItsAssignmentUntilItsEndIsStored has a leader that cannot write. Without its assignment, the run would start again.
func TestRunKeepsItsAssignmentUntilItsEndIsStored(t *testing.T) {
	t.Parallel()
	s := newStory(t, api.Service{Name: "migrate", Image: "image", Trigger: &api.Trigger{Attempts: 1}})
	s.step(0)
	cli := etcdtest.Dial(t, etcdtest.Start(t))
	poll.Until(t, "the run is stored", func() error {
		return update(t.Context(), cli, discovery.RunsKey, func(r *runs) error { *r = s.state.runs; return nil })
	})
	s.report("migrate", "active", "exited", "")
	l := &leader{controller: &controller{etcd: cli}, elected: clientv3.Compare(clientv3.CreateRevision("nobody"), ">", 0)}
	if _, err := l.keepRuns(t.Context(), &s.state); err == nil || len(s.state.runs.Due) != 1 {
		t.Errorf("due are %+v: %v", s.state.runs.Due, err)
	}
}

// TestRunsStaySmall has a service that goes up and down with long logs, while its watcher does not end.
func TestRunsStaySmall(t *testing.T) {
	t.Parallel()
	s := watchedStory(t)
	for range maxDue / 2 {
		s.report("web", "failed", "failed", strings.Repeat("a line of its log\n", 2000))
		s.step(time.Second)
		s.report("web", "active", "running", "")
		s.step(time.Second)
	}
	if text, err := json.Marshal(s.state.runs); len(s.state.runs.Due) != maxDue || len(text) > 1<<20 {
		t.Errorf("%d runs take %d bytes: %v", len(s.state.runs.Due), len(text), err)
	}
}
