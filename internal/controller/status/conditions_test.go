package status_test

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/controllertest"
	"devctl/internal/controller/events"
	"devctl/internal/controller/runs"
	"devctl/internal/controller/state"
	"devctl/internal/controller/status"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/kinds/redis/redisservers"
	"devctl/units"
)

// statusAfter returns the whole status at some time after noon.
func statusAfter(s state.State, after time.Duration) api.Status {
	now := controllertest.Noon.Add(after)
	return status.WithVerdict(status.Of(s, controllertest.Stack, now), s, now, nil)
}

func expectConditions(t *testing.T, when string, st api.Status, want ...string) {
	t.Helper()
	got := lists.Map(st.Conditions, func(c api.Condition) string {
		return string(c.Severity) + " " + string(c.Code) + " " + c.Subject
	})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%s, the problems are %q (-want +got):\n%s", when, st.Problems, diff)
	}
}

func report(s *state.State, node, unit, active, sub string) {
	u := s.Units[node][unit]
	u.Active, u.Sub = active, sub
	s.Units[node][unit] = u
}

// TestDeployStaysHealthy follows a new version and the way back, with each state that a unit passes.
func TestDeployStaysHealthy(t *testing.T) {
	t.Parallel()
	s := serving()
	s.Deployment.Services[0].Instances = 2
	settle(&s)
	expectHealthy := func(when string) {
		t.Helper()
		if st := statusAfter(s, 0); st.Verdict != api.VerdictHealthy {
			t.Errorf("%s, the stack is %s: %q", when, st.Verdict, st.Problems)
		}
	}

	for _, image := range []string{"web:2", "web:1"} {
		s.Deployment.Services[0].Image = image
		s.Deployment.Services[0].Sites = append(s.Deployment.Services[0].Sites, api.Site{Host: image[4:] + ".test", Port: 8080})
		if len(s.Operations()) == 0 || statusAfter(s, 0).Settled {
			t.Fatalf("no command would wait for %s", image)
		}

		for len(s.Operations()) > 0 {
			expectHealthy("before a change")
			op := s.Operations()[0]
			a := op.Assignment
			s.Apply(op)
			expectHealthy("before the agent knows " + op.String())

			passes := []string{"deactivating", "activating"}
			if a.Instance == nil {
				passes = []string{"reloading"}
			}
			for _, active := range append(passes, "active") {
				s.Units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Active: active, Hash: a.Hash}
				expectHealthy("while " + a.Unit + " is " + active)
			}
		}
	}
}

func TestReloadOnlyMakesMachinesWait(t *testing.T) {
	t.Parallel()
	s := serving()
	report(&s, "worker-1", units.ServicesProxyName, "reloading", "reload")
	st := statusAfter(s, 0)
	expectConditions(t, "during a reload", st, "progress unit-changing worker-1")
	if st.Healthy || st.Settled {
		t.Errorf("healthy is %v, and settled is %v", st.Healthy, st.Settled)
	}
}

func TestStartThatGoesWrong(t *testing.T) {
	t.Parallel()
	s := serving()
	s.Deployment.Services[0].Instances = 2
	settle(&s)
	narrate := func(after time.Duration) {
		_, s.Told = events.Narrate(s, statusAfter(s, after), nil, controllertest.Noon.Add(after))
	}
	narrate(0)

	report(&s, "worker-1", webUnit, "activating", "start")
	narrate(0)
	narrate(9 * time.Minute)
	expectConditions(t, "during a slow start", statusAfter(s, 9*time.Minute), "progress instance-changing web")
	expectConditions(t, "when it hangs", statusAfter(s, 11*time.Minute), "degraded instance-failing web")

	report(&s, "worker-1", webUnit, "active", "running")
	narrate(12 * time.Minute)
	report(&s, "worker-1", webUnit, "activating", "start")
	narrate(13 * time.Minute)
	expectConditions(t, "during the next start", statusAfter(s, 13*time.Minute), "progress instance-changing web")

	report(&s, "worker-1", webUnit, "activating", "auto-restart")
	narrate(14 * time.Minute)
	report(&s, "worker-1", webUnit, "activating", "start")
	expectConditions(t, "between two crashes", statusAfter(s, 14*time.Minute), "degraded instance-failing web")
}

// TestScheduledTask has a task that runs at the start of each hour, for up to 20 minutes.
func TestScheduledTask(t *testing.T) {
	t.Parallel()
	s := serving()
	trigger := &api.Trigger{Schedule: "0 * * * *", Timeout: 1200, Attempts: 1}
	s.Deployment.Services = append([]api.Service{{Name: "nightly", Image: "web:1", Trigger: trigger}}, s.Deployment.Services...)
	pass := func(after time.Duration) { s.Runs, _ = runs.Next(s.Runs, s, controllertest.Noon.Add(after)) }
	// run lets the agents do what is assigned, and gives the run this state.
	run := func(active, log string) {
		settle(&s)
		a := s.Assignments[slices.IndexFunc(s.Assignments, api.Assignment.Once)]
		s.Units[a.Node][a.Unit] = api.UnitStatus{Name: a.Unit, Active: active, Hash: a.Hash, Message: log}
	}

	pass(0)
	settle(&s)
	expectConditions(t, "before its first time", statusAfter(s, time.Minute))
	expectConditions(t, "if no leader starts it", statusAfter(s, 66*time.Minute), "degraded task-overdue nightly")

	pass(time.Hour)
	expectConditions(t, "if no worker starts it", statusAfter(s, 66*time.Minute), "degraded task-overdue nightly")
	run("activating", "")
	expectConditions(t, "while it runs", statusAfter(s, 79*time.Minute))
	expectConditions(t, "long after its time limit", statusAfter(s, 86*time.Minute), "degraded task-overdue nightly")
	run("active", "")
	pass(90 * time.Minute)
	settle(&s)
	expectConditions(t, "after a success", statusAfter(s, 90*time.Minute))

	for _, start := range []time.Duration{2 * time.Hour, 3 * time.Hour} {
		pass(start)
		run("failed", "cannot reach the payment provider\nnightly exited with code 3 after 1s")
		pass(start + time.Minute)
		settle(&s)
	}
	st := statusAfter(s, 181*time.Minute)
	expectConditions(t, "after two failures", st, "degraded task-failed nightly")
	task := st.Services[0]
	if !task.LastSuccess.Equal(controllertest.Noon.Add(90*time.Minute)) || !task.NextRun.Equal(controllertest.Noon.Add(4*time.Hour)) {
		t.Errorf("its last success was at %s, and its next run is at %s", task.LastSuccess, task.NextRun)
	}
	want := "task nightly failed at " + controllertest.Noon.Format(time.DateOnly) + " 15:01 UTC: nightly exited with code 3 after 1s; " +
		"see why: devctl logs nightly; run it again: devctl run nightly"
	if !slices.Equal(st.Problems, []string{want}) || !st.Healthy {
		t.Errorf("healthy is %v, and the problems are %q", st.Healthy, st.Problems)
	}

	pass(4 * time.Hour)
	run("active", "")
	pass(241 * time.Minute)
	expectConditions(t, "after the next success", statusAfter(s, 241*time.Minute))
}

func TestShortages(t *testing.T) {
	t.Parallel()
	kill := func(service string, count int, ago time.Duration) func(*api.NodeRecord) {
		return func(n *api.NodeRecord) {
			n.OutOfMemory = []api.MemoryKills{{Service: service, Count: count, Last: controllertest.Noon.Add(-ago), Limit: 200 << 20}}
		}
	}
	for name, c := range map[string]struct {
		report func(*api.NodeRecord)
		want   []string
	}{
		"one kill":                    {kill("web", 1, 0), []string{"note memory-kill web"}},
		"a kill every 200 seconds":    {kill("web", 12, 200*time.Second), []string{"degraded out-of-memory web"}},
		"the kills have stopped":      {kill("web", 12, 20*time.Minute), []string{"note out-of-memory web"}},
		"PostgreSQL is killed":        {kill("shop_postgres", 1, 0), []string{"degraded postgres-out-of-memory shop"}},
		"a Redis server is killed":    {kill("cache_redis", 1, 0), []string{"degraded redis-out-of-memory cache"}},
		"a shard is killed":           {kill(api.ServiceRedis, 1, 0), []string{"degraded redis-out-of-memory "}},
		"a removed server was killed": {kill("old_redis", 1, 0), nil},
		"a health check has stalled": {
			func(n *api.NodeRecord) { n.StalledChecks = []string{"app-web-1.service", "app-old-1.service"} },
			[]string{"degraded check-stalled web"},
		},
		"the proxy is crowded": {
			func(n *api.NodeRecord) { n.Crowded = []string{units.ServicesProxyName, "no proxy"} },
			[]string{"degraded proxy-connections worker-1"},
		},
	} {
		s := serving()
		s.Deployment.Services[0].Memory = 200 << 20
		if err := redisservers.Key.Decode(s.Values, []byte(`{"all": [{"name": "cache", "port": 30000, "memory": 1048576}]}`)); err != nil {
			t.Fatal(err)
		}
		withPostgres(&s, api.CopyPrimary)
		c.report(controllertest.Record(&s, "worker-1"))
		expectConditions(t, name, statusAfter(s, 0), c.want...)
	}
}

func TestStartOfAMember(t *testing.T) {
	t.Parallel()
	s := serving()
	narrate := func(after time.Duration) {
		_, s.Told = events.Narrate(s, statusAfter(s, after), nil, controllertest.Noon.Add(after))
	}
	server := api.RedisServer{Name: "cache", Port: 30000, Memory: 1 << 20, Created: controllertest.Noon}
	if err := redisservers.Key.Decode(s.Values, []byte(state.Encode(map[string][]api.RedisServer{"all": {server}}))); err != nil {
		t.Fatal(err)
	}
	settle(&s)
	a, _ := lists.Find(s.Assignments, func(a api.Assignment) bool { return a.Service == server.Service() })
	expect := func(when string, after time.Duration, want api.Code) {
		t.Helper()
		got := statusAfter(s, after).Conditions
		if len(got) != 1 || got[0].Code != want || got[0].Unit != a.Unit {
			t.Errorf("%s, the conditions are %+v, want %s", when, got, want)
		}
	}

	report(&s, a.Node, a.Unit, "activating", "start")
	narrate(0)
	expect("during its first start", 0, api.CodeInstanceChanging)
	expect("when that hangs", 11*time.Minute, api.CodeInstanceFailing)

	report(&s, a.Node, a.Unit, "active", "running")
	narrate(time.Minute)
	report(&s, a.Node, a.Unit, "activating", "start")
	narrate(time.Minute)
	expect("when it starts again without a reason", time.Minute, api.CodeInstanceFailing)
	controllertest.Record(&s, a.Node).Started = controllertest.Noon
	expect("when its node boots", time.Minute, api.CodeInstanceChanging)

	report(&s, a.Node, a.Unit, "activating", "auto-restart")
	narrate(time.Minute)
	report(&s, a.Node, a.Unit, "activating", "start")
	expect("between two crashes", time.Minute, api.CodeInstanceFailing)
}

func TestStartOfANode(t *testing.T) {
	t.Parallel()
	s := serving()
	controllertest.Record(&s, "worker-2").Started = controllertest.Noon
	s.Units["worker-2"][units.AgentName] = api.UnitStatus{Name: units.AgentName, Active: "activating", Sub: "start"}
	expectConditions(t, "at boot", statusAfter(s, time.Second), "progress unit-changing worker-2")
	expectConditions(t, "when it hangs", statusAfter(s, 3*time.Minute), "degraded unit-failing worker-2")

	report(&s, "worker-2", units.AgentName, "activating", "auto-restart")
	expectConditions(t, "after a crash", statusAfter(s, time.Second), "degraded unit-failing worker-2")
}

func TestStartOfPostgres(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		age     time.Duration
		founder int
		states  []string
		want    api.Verdict
	}{
		"its first start":       {time.Second, 1, []string{api.CopyDown, api.CopyDown}, api.VerdictHealthy},
		"its first replica":     {time.Minute, 0, []string{api.CopyPrimary, api.CopySyncing}, api.VerdictHealthy},
		"its first start hangs": {6 * time.Minute, 1, []string{api.CopySyncing, api.CopySyncing}, api.VerdictDegraded},
		"it loses a member":     {time.Minute, 0, []string{api.CopyPrimary, api.CopyDown}, api.VerdictDegraded},
	} {
		s := serving()
		withPostgres(&s, c.states...)
		server := &postgresservers.Key.In(s.Values).All[0]
		server.Created = controllertest.Noon.Add(-c.age)
		server.Founder = c.founder
		server.Archive = "first"
		server.Databases = []api.PostgresDatabase{{Name: "shop"}}
		if c.founder == 0 {
			server.Databases[0].Archive = server.Archive
		}
		postgresservers.Key.Set(s.Values, postgresservers.List{All: []postgresservers.Server{*server}})
		settle(&s)

		if st := statusAfter(s, 0); st.Verdict != c.want {
			t.Errorf("%s: the stack is %s: %q", name, st.Verdict, st.Problems)
		}
	}
}
