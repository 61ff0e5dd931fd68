package runs_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/runs"
	"devctl/internal/controller/status"
)

// importStory has a shop whose web service waits for two migrations, and a blog with another database.
type importStory struct {
	*controllertest.Story
	t *testing.T
}

func newImportStory(t *testing.T) importStory {
	once := &api.Trigger{Attempts: 1}
	after := func(task string) []api.Dependency { return []api.Dependency{{Service: task, Ended: true}} }
	s := importStory{t: t, Story: controllertest.NewStory(t,
		api.Service{Name: "announce", Image: "image", Trigger: once},
		api.Service{Name: "backfill", Image: "image", Trigger: once, DependsOn: after("migrate")},
		api.Service{Name: "blog", Image: "image", Instances: 1},
		api.Service{Name: "clean", Image: "image", Trigger: &api.Trigger{Schedule: "0 3 * * *", Attempts: 1}},
		api.Service{Name: "migrate", Image: "image", Trigger: once},
		api.Service{Name: "web", Image: "image", Instances: 1, DependsOn: after("backfill")},
	)}
	s.Step(0)
	s.succeed("announce", "backfill", "migrate")
	s.expectRunning("before the import", "blog web")
	return s
}

func (s importStory) succeed(tasks ...string) {
	for _, task := range tasks {
		s.Report(task, "active", "exited", "")
	}
	s.Step(time.Second)
}

func (s importStory) request(hold bool) {
	users := []string{"announce", "backfill", "clean", "migrate", "web"}
	req := api.PauseRequest{Cause: "the import into shop", Services: users, Hold: hold}
	runs.SetPause(&s.State.Runs, *s.State.Deployment, req, s.Now)
	s.Step(0)
}

func (s importStory) expectRunning(when, want string) {
	s.t.Helper()
	var names []string
	for _, a := range s.State.Assignments {
		names = append(names, a.Service)
	}
	slices.Sort(names)
	if got := strings.Join(names, " "); got != want {
		s.t.Errorf("%s: %q run, want %q", when, got, want)
	}
}

func (s importStory) expectCondition(code api.Code, want string) {
	s.t.Helper()
	all := status.Of(s.State, "dev", s.Now).Conditions
	if c, _ := all.Find("web", code); !strings.Contains(c.String(), want) || len(all.With(api.CodeServiceStopped)) > 0 {
		s.t.Errorf("the status has %q, want %s with %q", all.Sentences(), code, want)
	}
}

func TestPauseRunsMigrationsInOrder(t *testing.T) {
	t.Parallel()
	s := newImportStory(t)
	s.request(true)
	s.Step(50 * time.Second)
	s.request(true)
	s.Step(50 * time.Second)
	s.expectRunning("while the command holds it, and a schedule is due", "blog")
	s.expectCondition(api.CodeServicePaused, "the import into shop")

	s.request(false)
	s.expectRunning("after the swap", "blog migrate")
	s.succeed("migrate")
	s.expectRunning("after the first migration", "backfill blog")
	s.succeed("backfill")
	s.expectRunning("after the last one", "blog clean web")
}

func TestPauseOutlivesItsCommand(t *testing.T) {
	t.Parallel()
	s := newImportStory(t)
	s.request(true)
	s.Step(api.PauseHold)
	s.expectRunning("after the command has died", "blog migrate")

	s.request(false) // it was only frozen, and has swapped the data meanwhile
	s.succeed("migrate")
	s.expectRunning("after a run that began too early", "blog migrate")
	s.succeed("migrate")
	s.succeed("backfill")
	s.expectRunning("at the end", "blog clean web")
}

func TestFailedMigrationKeepsThePause(t *testing.T) {
	t.Parallel()
	for name, repair := range map[string]func(importStory){
		"a user runs it again": func(s importStory) {
			runs.Add(&s.State.Runs, s.State, api.Run{Service: "migrate"})
			s.Step(0)
			s.succeed("migrate")
			s.succeed("backfill")
		},
		"a new version is deployed": func(s importStory) {
			s.State.Deployment.Service("migrate").Image = "fixed"
			s.Step(0)
			s.succeed("migrate")
			s.succeed("backfill")
		},
		"a user starts the service anyway": func(s importStory) {
			runs.Unpause(&s.State.Runs, []string{"web"})
			s.Step(0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newImportStory(t)
			s.request(false)
			s.Report("migrate", "failed", "failed", "column exists")
			s.Step(time.Second)
			s.Step(time.Second)
			s.expectRunning("after the failure", "blog")
			s.expectCondition(api.CodeServiceDown, "devctl run migrate")

			repair(s)
			s.expectRunning("after the repair", "blog web")
		})
	}
}

func TestNoPauseWithoutMigrations(t *testing.T) {
	t.Parallel()
	s := newImportStory(t)
	req := api.PauseRequest{Cause: "the import into blog", Services: []string{"announce", "blog"}, Hold: true}
	runs.SetPause(&s.State.Runs, *s.State.Deployment, req, s.Now)
	s.Step(0)
	s.expectRunning("during the import", "blog web")
}
