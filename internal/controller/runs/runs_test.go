package runs_test

import (
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/runs"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/test/poll"
)

func TestSchedule(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t, api.Service{Name: "clean", Image: "image", Trigger: &api.Trigger{Schedule: "0 3 * * *", Attempts: 1}})
	s.Expect("when it is new", s.Step(0))
	s.Expect("a moment before", s.Step(59*time.Second))
	s.Expect("at its time", s.Step(time.Second), "clean")
	s.Expect("while it runs", s.Step(time.Minute), "clean")
	s.Report("clean", "active", "exited", "")
	s.Expect("when it has ended", s.Step(time.Second))
	s.Expect("when the clock jumps back", s.Step(-time.Hour))
	s.Expect("when it is right again", s.Step(time.Hour))
	s.Expect("before the next time", s.Step(23*time.Hour))
	s.Expect("after a week without a leader", s.Step(7*24*time.Hour), "clean")
	s.Report("clean", "failed", "failed", "disk is full")
	s.Expect("when it has failed", s.Step(time.Second))
	if last := s.State.Runs.Last["clean"]; last.Error != "disk is full" || last.Number != 2 {
		t.Errorf("the last run: %+v", last)
	}
	s.Expect("until the next time", s.Step(50*time.Minute))
	s.State.Deployment.Services[0].Trigger = &api.Trigger{Schedule: "0 1 * * *", Attempts: 1}
	s.Expect("after a new schedule, whose time has passed today", s.Step(time.Second))
}

func TestStoppedTask(t *testing.T) {
	t.Parallel()
	daily := &api.Trigger{Schedule: "0 3 * * *", Attempts: 1}
	s := controllertest.NewStory(t, api.Service{Name: "clean", Image: "image", Trigger: daily})
	control := &s.State.Deployment.Services[0].Control
	s.Expect("when it is new", s.Step(0))
	s.Expect("at its time", s.Step(time.Minute), "clean")

	control.Stopped = true
	s.Expect("after the stop", s.Step(time.Second))
	if len(s.State.Assignments)+len(s.State.Runs.Last) > 0 {
		t.Errorf("the run has left %+v and %+v", s.State.Assignments, s.State.Runs.Last)
	}
	s.Expect("at its next time", s.Step(24*time.Hour))

	control.Stopped = false
	s.Expect("after the start", s.Step(time.Hour))
	s.Expect("at the time after that", s.Step(23*time.Hour), "clean")
}

// TestLogsGetNoSecrets has a service whose last log line looks like a placeholder for a secret. An alert contains this line, and
// the agent must not fill in the secret there.
func TestLogsGetNoSecrets(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t,
		api.Service{Name: "alert", Image: "image", Trigger: &api.Trigger{Watches: []string{"web"}, Attempts: 1}},
		api.Service{Name: "web", Image: "image", Instances: 1})
	s.Step(0)
	s.Report("web", "active", "running", "")
	s.Step(time.Second)
	s.Report("alert", "active", "exited", "")
	s.Step(time.Second)
	s.Report("web", "failed", "failed", "user ${secret:redis-check} is unknown")
	s.Step(time.Second)
	told := false
	for _, a := range s.State.Assignments {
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
	s := controllertest.NewStory(t,
		api.Service{Name: "alert", Image: "image", Trigger: &api.Trigger{Watches: []string{"web"}, Attempts: 1}},
		api.Service{Name: "other", Image: "image", Instances: 1},
		api.Service{Name: "web", Image: "image", Instances: 1})
	ended := func() {
		for len(s.State.Runs.Due) > 0 {
			s.Report("alert", "active", "exited", "")
			s.Step(time.Second)
		}
	}
	s.Step(0)
	s.Report("other", "active", "running", "")
	s.Expect("while it starts", s.Step(time.Second))
	s.Report("web", "active", "running", "")
	s.Expect("when it is up", s.Step(time.Second), "alert web 198.18.0.22 up")
	ended()
	s.Report("other", "failed", "failed", "")
	s.Expect("when a service fails without watchers", s.Step(time.Second))
	s.Report("web", "deactivating", "stop-post", "")
	s.Expect("while it ends", s.Step(time.Second))
	s.Report("web", "activating", "auto-restart", "no memory")
	s.Expect("when it has failed", s.Step(time.Second), "alert web 198.18.0.22 down")
	if reason := s.State.Runs.Due[0].Reason; reason != "app-web-1.service on worker-2 is down: no memory" {
		t.Errorf("the reason is %q", reason)
	}
	s.Report("web", "active", "running", "")
	s.Expect("when it is up again, before the first run has ended", s.Step(time.Second), "alert web 198.18.0.22 down", "alert web 198.18.0.22 up")
	ended()

	nodes := s.State.Nodes
	s.State.Nodes = nodes[:1]
	s.Expect("when its machine is lost", s.Step(time.Second), "alert web 198.18.0.22 down")
	if node := s.State.Runs.Due[0].Node; node != "worker-1" {
		t.Errorf("it runs on %s", node)
	}
	ended()
	s.State.Nodes = nodes
	s.Expect("when the machine is back", s.Step(time.Second), "alert web 198.18.0.22 up")
	ended()

	s.State.Nodes[1].ID = "another"
	s.Expect("when another machine has replaced it at once", s.Step(time.Second), "alert web 198.18.0.22 down")
	s.Expect("a moment later", s.Step(time.Second), "alert web 198.18.0.22 down", "alert web 198.18.0.22 up")
	ended()

	s.State.Nodes[1].Leaving = true
	s.Step(time.Second)
	s.State.Nodes = nodes[:1]
	s.Expect("when its machine is stopped in order", s.Step(time.Second))
	nodes[1].Leaving = false
	s.State.Nodes = nodes
	s.Expect("when that machine is back", s.Step(time.Second))
	s.Report("web", "inactive", "dead", "")
	s.Expect("when somebody stops it", s.Step(time.Second))
	s.Report("web", "active", "running", "")
	s.Step(time.Second)

	s.State.Runs.Marks = map[string]string{"web": api.MarkDown}
	s.Expect("when somebody marks it down", s.Step(time.Second), "alert web 198.18.0.22 down")
	s.State.Runs.Marks = nil
	s.Expect("when the mark is gone", s.Step(time.Second), "alert web 198.18.0.22 down", "alert web 198.18.0.22 up")
	ended()

	s.State.Runs.Marks, s.State.Nodes[1].ID = map[string]string{"web": api.MarkUp}, "a third"
	s.Expect("when its machine is replaced while it is marked up", s.Step(time.Second))
	s.State.Runs.Marks = nil
	s.Expect("when that mark is gone", s.Step(time.Second))

	s.State.Deployment.Services[2].Image = "image:2"
	s.Expect("when there is a new version", s.Step(time.Second))
	s.Report("web", "activating", "start", "")
	s.Expect("while the new version starts", s.Step(time.Second))
	s.Report("web", "active", "running", "")
	s.Expect("when the new version is up", s.Step(time.Second))
	s.State.Deployment.Services[2].StartFirst = true
	s.Step(time.Second)
	s.Report("web", "active", "running", "")
	s.Expect("when a successor with another name is up", s.Step(time.Second))
	s.State.Deployment.Services = s.State.Deployment.Services[:2]
	s.Expect("when it is removed", s.Step(time.Second))
}

func TestOncePerVersion(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t, api.Service{Name: "migrate", Image: "image:1", Trigger: &api.Trigger{Attempts: 1}})
	s.Expect("when it is new", s.Step(0), "migrate")
	s.Report("migrate", "active", "exited", "")
	s.Expect("when it has ended", s.Step(time.Second))
	if diff := cmp.Diff([]string{"migrate"}, s.State.Ended()); diff != "" {
		t.Errorf("ended (-want +got):\n%s", diff)
	}
	s.State.Deployment.Services[0].Archive = "${secret:app-migrate-image-0123456789ab}"
	s.Expect("with a new URL of its image", s.Step(time.Second))
	s.State.Deployment.Services[0].Image = "image:2"
	s.Expect("with a new version", s.Step(time.Second), "migrate")
	s.Report("migrate", "failed", "failed", "no such table")
	s.Expect("when this one has failed", s.Step(time.Second))
	if ended := s.State.Ended(); len(ended) > 0 {
		t.Errorf("ended: %s", ended)
	}
	s.State.Deployment.Services[0].Image = "image:1"
	s.Expect("with the version that worked", s.Step(time.Second))

	s.State.Worked = &state.Worked{Services: slices.Clone(s.State.Deployment.Services)}
	s.State.Deployment.Services[0].Image = "image:3"
	s.Expect("with the next version", s.Step(time.Second), "migrate")
	s.Report("migrate", "active", "exited", "")
	s.Expect("when this one has ended", s.Step(time.Second))
	s.State.Deployment.Services = s.State.Worked.Services
	s.Expect("after a rollback", s.Step(time.Second))
	if diff := cmp.Diff([]string{"migrate"}, s.State.Ended()); diff != "" {
		t.Errorf("ended after a rollback (-want +got):\n%s", diff)
	}

	next := []api.Service{{Name: "migrate", Image: "image:4", Trigger: &api.Trigger{Attempts: 1}}}
	s.State.Deployment.Services = next
	s.Expect("with a version that has to wait", s.Step(time.Second), "migrate")
	s.State.Deployment.Services, s.State.Assignments = s.State.Worked.Services, nil
	s.Expect("after a rollback before its start", s.Step(time.Second))
	s.State.Deployment.Services = next
	s.Expect("when it is deployed again", s.Step(time.Second), "migrate")
}

// watchedStory returns a story in which web is up, and its watcher knows that.
func watchedStory(t *testing.T) *controllertest.Story {
	s := controllertest.NewStory(t,
		api.Service{Name: "alert", Image: "image", Trigger: &api.Trigger{Watches: []string{"web"}, Attempts: 1}},
		api.Service{Name: "web", Image: "image", Instances: 1})
	s.Step(0)
	s.Report("web", "active", "running", "")
	s.Step(time.Second)
	s.Report("alert", "active", "exited", "")
	s.Expect("at the start", s.Step(time.Second))
	return s
}

func TestPlannedStopWithoutEnd(t *testing.T) {
	t.Parallel()
	for name, stop := range map[string]func(*controllertest.Story){
		"a stop":    func(s *controllertest.Story) { s.Report("web", "inactive", "dead", "") },
		"an update": func(s *controllertest.Story) { s.State.Deployment.Services[1].Image = "image:2" },
	} {
		s := watchedStory(t)
		stop(s)
		s.Step(time.Second)
		s.Step(time.Second)
		s.Expect(name+", at first", s.Step(9*time.Minute))
		s.Expect(name+", later", s.Step(time.Minute), "alert web 198.18.0.21 down")
		s.Report("web", "active", "running", "")
		s.Expect(name+", when it is back", s.Step(time.Hour), "alert web 198.18.0.21 down", "alert web 198.18.0.21 up")
	}
}

// TestWatchDrainedSingleton has a singleton that ends on one worker before it starts on the other.
func TestWatchDrainedSingleton(t *testing.T) {
	t.Parallel()
	for state, want := range map[string]string{"active": "alert web 198.18.0.22 up", "activating": "alert web 198.18.0.22 down"} {
		s := watchedStory(t)
		s.State.Deployment.Services[1].Singleton = true
		s.State.Drains, s.State.Assignments = map[string]string{"worker-1": ""}, nil
		s.Expect("between the workers", s.Step(time.Second))
		s.Expect("while it starts", s.Step(time.Second))
		s.Report("web", state, "", "")
		s.Expect("when it is "+state, s.Step(runs.MaxPlanned), want)
		s.Expect("later", s.Step(time.Minute), want)
	}
}

// TestSlowSuccessor has a new version that does not get ready, while the old one serves.
func TestSlowSuccessor(t *testing.T) {
	t.Parallel()
	s := watchedStory(t)
	successor := s.State.Assignments[0]
	successor.Unit, successor.Hash = "app-web-1-abcdef.service", "new"
	for range 3 {
		s.State.Assignments = append(s.State.Assignments, successor)
		s.Expect("while the old version serves", s.Step(time.Hour))
	}
}

func TestMarkOfRemovedService(t *testing.T) {
	t.Parallel()
	s := watchedStory(t)
	s.State.Runs.Marks = map[string]string{"web": api.MarkUp, "gone": api.MarkDown}
	next, _ := runs.Next(s.State.Runs, s.State, s.Now)
	if diff := cmp.Diff(map[string]string{"web": api.MarkUp}, next.Marks); diff != "" || state.Encode(next) == state.Encode(s.State.Runs) {
		t.Errorf("the stored marks (-want +got):\n%s", diff)
	}
}

func TestRunsAvoidDrainedWorkers(t *testing.T) {
	t.Parallel()
	for want, drains := range map[string]map[string]string{
		"worker-1": {"worker-2": ""},
		"worker-2": {"worker-1": "", "worker-2": ""},
	} {
		s := controllertest.NewStory(t, api.Service{Name: "migrate", Image: "image", Trigger: &api.Trigger{Attempts: 1}})
		s.State.Drains = drains
		s.Step(0)
		if due := s.State.Runs.Due; len(due) != 1 || due[0].Node != want {
			t.Errorf("with %v drained, the runs are %+v, want one on %s", drains, due, want)
		}
	}
}

// TestWatchLostElasticWorker loses a worker that then is no longer part of the stack.
func TestWatchLostElasticWorker(t *testing.T) {
	t.Parallel()
	s := watchedStory(t)
	lost := s.State.Deployment.Nodes[0]
	s.State.Told.Nodes = map[string]state.ToldNode{lost.Name: {Elastic: &lost}}
	s.State.Deployment.Nodes, s.State.Nodes = s.State.Deployment.Nodes[1:], s.State.Nodes[1:]
	s.Expect("when it is lost", s.Step(time.Second), "alert web "+lost.Address+" down")
}

// TestHeldRun checks that a run which only holds the files for another command does not count as the migration.
func TestHeldRun(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t, api.Service{Name: "migrate", Image: "image", Command: []string{"drop-tables"}, Trigger: &api.Trigger{Attempts: 1}})
	runs.Add(&s.State.Runs, s.State, api.Run{Service: "migrate", Hold: true})
	s.Expect("with the run of the new version", s.Step(0), "migrate", "migrate")
	if all := s.State.Assignments; len(all) != 1 || strings.Contains(all[0].Text, "drop-tables") {
		t.Errorf("the assignments are %+v", all)
	}
	s.Report("migrate", "active", "exited", "")
	s.Expect("when the command has ended", s.Step(time.Second), "migrate")
	if ended := s.State.Ended(); len(ended)+len(s.State.Runs.Last) > 0 {
		t.Errorf("%v has ended, with %+v", ended, s.State.Runs.Last)
	}
}

// TestHeldRunOfAStoppedService checks that a command gets the files of a stopped service, and that the service can
// start meanwhile.
func TestHeldRunOfAStoppedService(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t, api.Service{
		Name: "web", Image: "image", Command: []string{"serve"}, Instances: 1, Control: api.Control{Stopped: true},
		Volumes: []api.Volume{{Name: "data", Target: "/data", PerInstance: true}},
		Ports:   []api.ServicePort{{Target: 80}},
		Check:   &api.URLCheck{Port: 80, Path: "/"},
	})
	runs.Add(&s.State.Runs, s.State, api.Run{Service: "web", Hold: true})
	s.Expect("while it is stopped", s.Step(0), "web")
	all := s.State.Assignments
	if len(all) != 1 || !all[0].Once() || all[0].Check != nil || strings.Contains(all[0].Text, " serve") {
		t.Fatalf("the assignments are %+v", all)
	}
	if volumes := all[0].Instance.Volumes; !slices.Equal(volumes, []string{api.InstanceVolume("data", 1)}) {
		t.Errorf("it has the volumes %q", volumes)
	}
	s.State.Deployment.Services[0].Control.Stopped = false
	s.Expect("after a start", s.Step(time.Second), "web")
	if all := s.State.Assignments; len(all) != 2 {
		t.Errorf("the assignments are %+v", all)
	}
	s.Report("web", "active", "exited", "")
	s.Expect("when the command has ended", s.Step(time.Second))
	if len(s.State.Runs.Last) > 0 {
		t.Errorf("it has the result %+v", s.State.Runs.Last)
	}
}

// TestRunKeepsItsAssignmentUntilItsEndIsStored has a leader that cannot write. Without its assignment, the run would start again.
func TestRunKeepsItsAssignmentUntilItsEndIsStored(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t, api.Service{Name: "migrate", Image: "image", Trigger: &api.Trigger{Attempts: 1}})
	s.Step(0)
	l := controllertest.Lead(t)
	poll.Until(t, "the run is stored", func() error {
		return store.Update(t.Context(), l, discovery.RunsKey, func(r *state.Runs) error { *r = s.State.Runs; return nil })
	})
	s.Report("migrate", "active", "exited", "")
	l.Elected = clientv3.Compare(clientv3.CreateRevision("nobody"), ">", 0)
	if _, err := runs.Keep(t.Context(), l, &s.State); err == nil || len(s.State.Runs.Due) != 1 {
		t.Errorf("due are %+v: %v", s.State.Runs.Due, err)
	}
}

// TestRunsStaySmall has a service that goes up and down with long logs, while its watcher does not end.
func TestRunsStaySmall(t *testing.T) {
	t.Parallel()
	s := watchedStory(t)
	for range runs.MaxDue / 2 {
		s.Report("web", "failed", "failed", strings.Repeat("a line of its log\n", 2000))
		s.Step(time.Second)
		s.Report("web", "active", "running", "")
		s.Step(time.Second)
	}
	if text, err := json.Marshal(s.State.Runs); len(s.State.Runs.Due) != runs.MaxDue || len(text) > 1<<20 {
		t.Errorf("%d runs take %d bytes: %v", len(s.State.Runs.Due), len(text), err)
	}
}

// TestTaskSurvivesRollback adds a task that succeeds, together with a service that fails.
func TestTaskSurvivesRollback(t *testing.T) {
	t.Parallel()
	seed := api.Service{Name: "seed", Image: "image", Trigger: &api.Trigger{Attempts: 1}}
	s := controllertest.NewStory(t, seed)
	s.State.Worked = &state.Worked{}
	s.Expect("when it is new", s.Step(0), "seed")
	s.Report("seed", "active", "exited", "")
	s.Step(time.Second)
	for _, step := range []struct {
		undone *api.Rollback
		want   []string
	}{{&api.Rollback{}, nil}, {nil, []string{"seed"}}} { // the second time, the user has removed it
		s.State.Deployment.Services, s.State.Worked.Undone = nil, step.undone
		s.Step(time.Second)
		s.State.Deployment.Services, s.State.Worked.Undone = []api.Service{seed}, nil
		s.Expect("when it is deployed again", s.Step(time.Second), step.want...)
	}
}

// TestWatchQuickReboot has a machine that is back before its heartbeat expires.
func TestWatchQuickReboot(t *testing.T) {
	t.Parallel()
	s := controllertest.NewStory(t,
		api.Service{Name: "alert", Image: "image", Trigger: &api.Trigger{Watches: []string{"web"}, Attempts: 1}},
		api.Service{Name: "web", Image: "image", Instances: 1})
	restartAgents := func() {
		for i := range s.State.Nodes {
			s.State.Nodes[i].Started = s.State.Nodes[i].Started.Add(time.Hour)
		}
	}
	s.Step(0)
	s.Report("web", "active", "running", "")
	s.Step(time.Second)
	s.Report("alert", "active", "exited", "")
	s.Step(time.Second)

	restartAgents()
	s.Expect("when only the agent restarts", s.Step(time.Second))
	s.Report("web", "inactive", "dead", "")
	s.Expect("when the instance is stopped after that", s.Step(time.Second))
	s.Report("web", "active", "running", "")
	s.Step(time.Second)

	restartAgents()
	s.Report("web", "inactive", "dead", "")
	s.Expect("when the machine has crashed", s.Step(time.Second), "alert web 198.18.0.21 down")
	s.Report("web", "active", "running", "")
	s.Expect("when the instance is back", s.Step(time.Second), "alert web 198.18.0.21 down", "alert web 198.18.0.21 up")
}
