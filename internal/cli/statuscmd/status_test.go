package statuscmd_test

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/output"
	"devctl/internal/cli/statuscmd"
	"devctl/internal/cli/view"
)

func TestStatusLines(t *testing.T) {
	t.Parallel()
	empty := api.Status{Stack: "local", Redis: api.RedisStatus{State: "none"}}
	empty.Add(api.CodeNothingDeployed.Of("", "Nothing is deployed."))
	for name, st := range map[string]api.Status{
		"healthy": clitest.Status(),
		"broken":  clitest.BrokenStatus(),
		"empty":   empty,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			clitest.Golden(t, "status/"+name+".txt", strings.Join(statuscmd.StatusLines(view.Status{Status: st}, false, clitest.Time, output.Style{}), "\n")+"\n")
		})
	}
}

func TestStatusStartsWithServicesAndDatabases(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	st := clitest.Status()
	st.Redis = api.RedisStatus{}
	st.Endpoint.Port = 0
	st.Services = []api.ServiceStatus{
		{Name: "web", Instances: 2, Ready: 2, URLs: []string{"https://shop.test"}},
		{
			Name: "git", Instances: 1, Ready: 1, Closed: []string{"2222", "514/udp"},
			Ports: []api.ServicePort{{Target: 22, Published: 2222}, {Target: 514, Published: 514}},
			UDP:   []api.ServicePort{{Target: 514, Published: 514}},
		},
	}
	primary := api.PostgresCopy{Node: "worker-1", State: api.CopyPrimary}
	st.Postgres = []api.PostgresServer{
		{Name: "shop", Version: 17, Port: 32000, Copies: []api.PostgresCopy{primary}},
		{Name: "wiki", Version: 17, Port: 32001, Replicas: 1, Copies: []api.PostgresCopy{primary, {Node: "worker-2", State: api.CopyDown}}},
	}
	st.PostgresBackups = []api.PostgresBackups{{Server: "shop", Ranges: []api.PostgresRange{{From: clitest.Time.Add(-time.Hour), Until: clitest.Time}}}}
	w.Cluster.Statuses = []api.Status{st}
	w.Cluster.Servers = []api.RedisServerStatus{
		{Name: "cache", Port: 30000, State: api.ServerRunning, Node: "worker-2", ReplicaNodes: []string{"worker-1"}},
		{Name: "queue", Port: 30001, State: api.ServerStarting, Node: "worker-1", Engine: api.EngineValkey},
		{Name: "visitor", Port: 30002, State: api.ServerRunning, Expires: clitest.Time},
	}

	clitest.Golden(t, "status/app.txt", w.Run("status").Want(t, 0).Out)
	clitest.Golden(t, "status/verbose.txt", w.Run("status", "--verbose").Want(t, 0).Out)
	clitest.WantWords(t, w.Run("status", "-o", "json").Want(t, 0).Out, `"redisServers": [{"name": "cache"`, `"closed": ["2222", "514/udp"]`)
}

func TestStatusJSONIsTheAPIsShape(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.BrokenStatus()}
	r := w.Run("status", "-o", "json").Want(t, 1)
	var got api.Status
	if err := json.Unmarshal([]byte(r.Out), &got); err != nil {
		t.Fatal(err)
	}
	if d := cmp.Diff(clitest.BrokenStatus(), got); d != "" {
		t.Error(d)
	}
	if r.Err != "" {
		t.Errorf("stderr %q", r.Err)
	}
}

func TestStatusWithoutAnswer(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	r := w.Run("status", "-o", "json").Want(t, 1, `error: reach stack "local": no controller answered`, "next: devctl logs main-1 devctl-controller")
	if r.Out != "" {
		t.Errorf("stdout %q", r.Out)
	}
}

func TestStatusOfAStackThatIsNotUp(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Env.Outputs = nil
	w.Run("status").Want(t, 1, `stack "local" is not up`, "next: devctl up")
}

func TestStatusWatchTellsChangesLineByLine(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	w.Cluster.Statuses = []api.Status{clitest.Status(), clitest.Status(), clitest.BrokenStatus(), clitest.Status()}
	w.Cluster.OnStatus = func(asked int) {
		if asked == 6 {
			cancel()
		}
	}
	r := w.RunContext(ctx, "status", "--watch", "--verbose").Want(t, 0)
	_, changes, found := strings.Cut(r.Out, "data30123456\n")
	if !found {
		t.Fatalf("the first status is missing:\n%s", r.Out)
	}
	clitest.Golden(t, "status/watch.txt", changes)
}

func TestStatusWatchSpeaksOfServices(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	before, after := clitest.Status(), clitest.Status()
	before.Services = []api.ServiceStatus{{Name: "old"}, {Name: "web", Instances: 2, Ready: 2}, {Name: "wiki", Instances: 1, Ready: 1}}
	after.Services = []api.ServiceStatus{{Name: "web", Instances: 2, Ready: 1}, {Name: "wiki", Stopped: true}}
	after.Nodes[0].Units[0].Sub = "reload"
	w.Cluster.Statuses = []api.Status{before, after}
	w.Cluster.OnStatus = func(asked int) {
		if asked == 4 {
			cancel()
		}
	}

	out := w.RunContext(ctx, "status", "--watch").Want(t, 0).Out
	if want := "\n12:00:00 web: 1/2 ready\n12:00:00 wiki: stopped\n12:00:00 old was removed\n"; !strings.HasSuffix(out, want) {
		t.Errorf("it does not end with %q:\n%s", want, out)
	}
}

func TestStatusWatchSaysOnceThatNobodyAnswers(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	ctx, cancel := context.WithCancel(t.Context())
	gone := errors.New("no controller answered")
	w.Cluster.Failures = []error{gone, gone, gone}
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Cluster.OnStatus = func(asked int) {
		if asked == 6 {
			cancel()
		}
	}
	r := w.RunContext(ctx, "status", "--watch", "-o", "json").Want(t, 0)
	if n := strings.Count(r.Err, "no controller answered"); n != 1 {
		t.Errorf("said %d times that no controller answers:\n%s", n, r.Err)
	}
	var got api.Status
	if err := json.Unmarshal([]byte(r.Out), &got); err != nil {
		t.Errorf("stdout is not one document: %v\n%s", err, r.Out)
	}
}

func TestStatusWatchRedrawsATerminal(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).Terminal()
	ctx, cancel := context.WithCancel(t.Context())
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Fake.After = func(time.Duration) <-chan time.Time {
		if w.Cluster.Asked == 2 {
			cancel()
		}
		c := make(chan time.Time, 1)
		c <- clitest.Time
		return c
	}
	r := w.RunContext(ctx, "status", "-w").Want(t, 0)
	if n := strings.Count(r.Out, "\x1b[H"); n != 2 {
		t.Errorf("%d frames, want 2", n)
	}
	for _, frame := range strings.Split(r.Out, "\x1b[H")[1:] {
		lines := strings.Split(frame, "\n")
		if last := lines[len(lines)-1]; last != "\x1b[J" {
			t.Errorf("a frame ends in %q", last)
		}
		for _, line := range lines[:len(lines)-1] {
			if !strings.HasSuffix(line, "\x1b[K") || output.Width(line) > 100 {
				t.Errorf("line %q", line)
			}
		}
	}
}

func TestVerdicts(t *testing.T) {
	t.Parallel()
	const outage, note = "service web is down: it has no ready instance", "worker-1 is drained"
	for name, c := range map[string]struct {
		change  func(*api.Status)
		verdict api.Verdict
		healthy bool
		says    string
	}{
		"nothing": {func(*api.Status) {}, api.VerdictHealthy, true, "Stack local: healthy\n"},
		"a note": {func(st *api.Status) {
			st.Add(api.CodeNodeDrained.Of("worker-1", note))
		}, api.VerdictHealthy, true, "\n\nNotes\n  " + note + "\n"},
		"an outage": {func(st *api.Status) {
			st.Add(api.CodeBackupOverdue.Of("", "late"), api.CodeServiceDown.Of("web", outage))
		}, api.VerdictDown, false, "\n\nDown\n  " + outage + "\n\nProblems\n  late\n"},
		"old states": {func(st *api.Status) {
			st.Verdict, st.Nodes[0].UnitsSeen = api.VerdictDown, clitest.Time.Add(-90*time.Second)
		}, api.VerdictDown, false, "Stack local: down (as of 90s ago)\n"},
		"another bucket": {func(st *api.Status) {
			st.Backups.Moved, st.Backups.Last.Place = true, "s3://old"
		}, api.VerdictHealthy, true, "backups   none in the new place (the last one is in s3://old)\n"},
		"only an archive": {func(st *api.Status) {
			st.Backups.Last, st.Postgres = nil, []api.PostgresServer{{Name: "shop", Founder: 1}}
		}, api.VerdictHealthy, true, "backups   only PostgreSQL's archive so far\n"},
		"a failed backup": {func(st *api.Status) {
			st.Add(api.CodeBackupFailed.Of("", "backup failed"))
		}, api.VerdictDegraded, true, "Stack local: degraded\n"},
		"a deploy": {func(st *api.Status) {
			st.Add(api.CodeInstanceChanging.Of("web", "web starts"))
		}, api.VerdictHealthy, true, "\n\nIn progress\n  web starts\n"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, st := clitest.NewWorld(t), clitest.Status()
			c.change(&st)
			w.Cluster.Statuses = []api.Status{st}
			code := 0
			if c.verdict == api.VerdictDown {
				code = 1
			}

			if text := w.Run("status").Want(t, code).Out; !strings.Contains(text, c.says) {
				t.Errorf("it does not say %q:\n%s", c.says, text)
			}
			var got api.Status
			if err := json.Unmarshal([]byte(w.Run("status", "-o", "json").Want(t, code).Out), &got); err != nil {
				t.Fatal(err)
			}
			if got.Verdict != c.verdict || got.Healthy != c.healthy {
				t.Errorf("got verdict %q and healthy %v, want %q and %v", got.Verdict, got.Healthy, c.verdict, c.healthy)
			}
		})
	}
}
