package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/engine"
	"devctl/internal/ops/host"
)

func TestOutputs(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	golden(t, "outputs.txt", w.run("outputs").want(t, 0).out)
	golden(t, "outputs.json", w.run("outputs", "-o", "json").want(t, 0).out)
	r := w.run("outputs", "-o", "json", "--show-secrets").want(t, 0)
	var shown struct{ Redis redisView }
	if err := json.Unmarshal([]byte(r.out), &shown); err != nil {
		t.Fatal(err)
	}
	want := redisView{Address: "198.18.0.10", Port: 7010, Username: "app", Password: "app-secret", URL: "redis://app:app-secret@198.18.0.10:7010"}
	if d := cmp.Diff(want, shown.Redis); d != "" {
		t.Error(d)
	}
	var both [2]map[string]any
	if err := json.Unmarshal([]byte(w.run("outputs", "-o", "json").out), &both[0]); err != nil {
		t.Fatal(err)
	}
	if err := yaml.Unmarshal([]byte(w.run("outputs", "-o", "yaml").out), &both[1]); err != nil {
		t.Fatal(err)
	}
	if fmt.Sprint(both[0]) != fmt.Sprint(both[1]) {
		t.Errorf("JSON %v\nYAML %v", both[0], both[1])
	}
}

// fakeNodes answers commands on nodes.
type fakeNodes struct {
	mu    sync.Mutex
	calls []string
	out   map[string]string // by node
	code  int
	err   map[string]error
}

func (n *fakeNodes) exec(_ context.Context, stack, node string, o localcloud.ExecOptions) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.calls = append(n.calls, stack+"/"+node+": "+strings.Join(o.Argv, " "))
	if o.Stdin != nil && !o.TTY {
		_, _ = io.Copy(o.Stdout, o.Stdin)
	}
	_, _ = io.WriteString(o.Stdout, n.out[node])
	return n.code, n.err[node]
}

func TestExecPassesStreamsAndExitCodeThrough(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	nodes := &fakeNodes{code: 3, out: map[string]string{"data-1": "hello\n"}}
	w.deps.exec = nodes.exec
	w.deps.streams.In = strings.NewReader("input\n")
	for _, args := range []string{"exec data-1 -- ls -l --all", "exec data-1 ls -l --all"} {
		nodes.calls = nil
		r := w.run(strings.Fields(args)...).want(t, 3)
		if !strings.HasSuffix(r.out, "hello\n") || r.err != "" {
			t.Errorf("%s: stdout %q, stderr %q", args, r.out, r.err)
		}
		if d := cmp.Diff([]string{"local/data-1: ls -l --all"}, nodes.calls); d != "" {
			t.Error(d)
		}
	}
	nodes.err = map[string]error{"data-1": errors.New("node is not running")}
	w.run("exec", "data-1", "ls").want(t, 1, `error: run "ls" on data-1: node is not running`, "next: devctl status")
}

func TestSSHTakesTheTerminalAndGivesItBack(t *testing.T) {
	t.Parallel()
	w := newWorld(t).terminal()
	taken, given := 0, 0
	w.deps.streams.Raw = func() (<-chan localcloud.Size, func(), error) {
		taken++
		return nil, func() { given++ }, nil
	}
	nodes := &fakeNodes{}
	w.deps.exec = func(ctx context.Context, stack, node string, o localcloud.ExecOptions) (int, error) {
		if !o.TTY {
			t.Error("no terminal on the node")
		}
		return nodes.exec(ctx, stack, node, o)
	}
	w.run("ssh", "main-2").want(t, 0)
	if taken != 1 || given != 1 {
		t.Errorf("terminal taken %d times, given back %d times", taken, given)
	}
	if d := cmp.Diff([]string{"local/main-2: /bin/bash --login"}, nodes.calls); d != "" {
		t.Error(d)
	}
}

func TestLogsOfANode(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	nodes := &fakeNodes{out: map[string]string{"data-1": "line\n"}}
	w.deps.exec = nodes.exec
	r := w.run("logs", "data-1", "redis-1", "crond.timer", "-n", "5", "-f").want(t, 0)
	if r.out != "line\n" {
		t.Errorf("stdout %q", r.out)
	}
	const want = `--follow sh journalctl --no-pager --quiet --output=short-iso --lines=5 --unit=redis-1.service --unit=crond.timer`
	if len(nodes.calls) != 1 || !strings.HasPrefix(nodes.calls[0], "local/data-1: ") || !strings.HasSuffix(nodes.calls[0], want) {
		t.Errorf("the nodes ran %q", nodes.calls)
	}
}

func TestLogsOfAUnitOnAllNodes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	nodes := &fakeNodes{
		out: map[string]string{"data-1": "one\ntwo\n", "data-3": "no line end"},
		err: map[string]error{"main-2": errors.New("node is not running")},
	}
	w.deps.exec = nodes.exec
	r := w.run("logs", "redis-1").want(t, 0, "warning: read the journal of main-2: node is not running")
	lines := strings.Split(strings.TrimRight(r.out, "\n"), "\n")
	slices.Sort(lines)
	if d := cmp.Diff([]string{"data-1   | one", "data-1   | two", "data-3   | no line end"}, lines); d != "" {
		t.Error(d)
	}
	if len(nodes.calls) != 8 {
		t.Errorf("%d nodes were asked", len(nodes.calls))
	}

	nodes.out, nodes.err = nil, nil
	w.run("logs", "redis-1").want(t, 1, `no node of stack "local" has a log of redis-1`, "next: devctl status")
}

func TestLogsComeInTheOrderOfNodes(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	later := make(chan struct{})
	w.deps.exec = func(_ context.Context, _, node string, o localcloud.ExecOptions) (int, error) {
		switch node {
		case "data-1":
			<-later
		case "data-2":
			defer close(later)
		default:
			return 0, nil
		}
		_, _ = io.WriteString(o.Stdout, "line\n")
		return 0, nil
	}
	if r := w.run("logs", "redis-1").want(t, 0); r.out != "data-1   | line\ndata-2   | line\n" {
		t.Errorf("stdout:\n%s", r.out)
	}
}

func TestLogsOfNothing(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.deps.exec = (&fakeNodes{}).exec
	w.run("logs", "data-1", "redsi-1").want(t, 1, `error: data-1 has no log of redsi-1; did you mean "redis-1"?`, "next: devctl exec data-1 -- systemctl list-units shows its units")
	w.run("logs", "data-1", "haproxy").want(t, 1, "error: data-1 has no log of haproxy\n")
	w.run("logs", "data-1", "crond", "-n", "0").want(t, 0)
}

func TestRender(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r := w.run("render", "ignition", "--role", "main").want(t, 0)
	var config struct {
		Ignition struct{ Version string }
	}
	if err := json.Unmarshal([]byte(r.out), &config); err != nil || config.Ignition.Version == "" {
		t.Errorf("no Ignition config (%v):\n%s", err, r.out)
	}
	machine := w.run("render", "ignition", "--node", "main-1").want(t, 0)
	if both := w.run("render", "ignition", "--role", "main", "--node", "main-1").want(t, 0); both.out != machine.out {
		t.Error("the node's own role makes a difference")
	}
	if err := json.Unmarshal([]byte(machine.out), &config); err != nil {
		t.Errorf("no Ignition config: %v", err)
	}
	butane := w.run("render", "butane", "--node", "main-1").want(t, 0)
	for _, want := range []string{"==> main.bu <==", "==> main-secrets.bu <==", "<secret ca.key>", "<secret bootstrap-main.key>"} {
		if !strings.Contains(butane.out, want) {
			t.Errorf("the Butane configs lack %q", want)
		}
	}
	units := w.run("render", "units", "--role", "data").want(t, 0)
	for _, want := range []string{"==> data-1/devctl-agent.service <==", "==> data-3/redis-", "redis.conf <=="} {
		if !strings.Contains(units.out, want) {
			t.Errorf("the units lack %q", want)
		}
	}
	if strings.Contains(units.out, "main-1/") {
		t.Error("units of other roles are rendered too")
	}
	if again := w.run("render", "units", "--role", "data"); again.out != units.out {
		t.Error("rendering twice gives different bytes")
	}
}

func TestRenderIntoAFolder(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	dir := filepath.Join(t.TempDir(), "rendered")
	r := w.run("render", "units", "--node", "worker-1", "-o", dir).want(t, 0, "files written to "+dir)
	if r.out != "" {
		t.Errorf("stdout %q", r.out)
	}
	for _, name := range []string{"worker-1/devctl-agent.service", "worker-1/haproxy.service", "worker-1/etc/devctl/services/haproxy.service/haproxy.cfg"} {
		if data, err := os.ReadFile(filepath.Join(dir, name)); err != nil || len(data) == 0 {
			t.Errorf("%s: %d bytes, %v", name, len(data), err)
		}
	}
}

func TestConfigCheck(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.run("config", "check").want(t, 0, "the spec of stack local is valid: provider local, 8 nodes, endpoint 198.18.0.10:7010")
	for zone, want := range map[string]string{"": "endpoint on port 7010", "hostedZone: Z1, ": "endpoint aws.example.com:7010"} {
		w.deps.streams.In = strings.NewReader(strings.Replace(exampleSpecs["aws"], "region:", zone+"region:", 1))
		w.run("config", "check", "-").want(t, 0, want)
	}
	bad := strings.Replace(strings.Replace(localSpec, "count: 3", "count: 4", 1), "shards", "shard", 1)
	w.deps.streams.In = strings.NewReader(bad)
	w.run("config", "check", "-").want(t, 2, "stdin:4:", "devctl:nodes.main.count", "even number of etcd members", "stdin:7:", "shard", "nothing was changed", "next: devctl config schema")
	w.write("bad.yaml", bad)
	w.run("config", "check", filepath.Join(w.dir, "bad.yaml")).want(t, 2, "DIR/bad.yaml:4:")
	w.write("stacks/Pulumi.cloud.yaml", "config:\n  devctl:provider: aws\n")
	w.run("config", "check", filepath.Join(w.dir, "stacks/Pulumi.cloud.yaml")).want(t, 2, "DIR/stacks/Pulumi.cloud.yaml:1:1: devctl:aws: is missing")
	w.run("-s", "gamma", "config", "check").want(t, 2, "gamma", "local")
	w.write("stacks/Pulumi.twin.yaml", localSpec)
	w.run("config", "check").want(t, 2, "must not overlap", "devctl config check checks the stack again")
	w.write("stacks/Pulumi.twin.yaml", "config:\n  devctl:provider: local\n  devctl:network: {cidr: 198.18.9.0/24}\n  devctl:services: [nope.yaml]\n")
	w.run("-s", "twin", "config", "check").want(t, 2, "Pulumi.twin.yaml:4:21: devctl:services[0]: must be a Compose file")
	if found := w.check("spec"); found.Verdict != host.VerdictFail {
		t.Errorf("doctor finds %+v", found)
	}
}

func TestConfigSchema(t *testing.T) {
	t.Parallel()
	r := newWorld(t).run("config", "schema").want(t, 0)
	var schema map[string]any
	if err := json.Unmarshal([]byte(r.out), &schema); err != nil || schema["$schema"] == nil {
		t.Errorf("no JSON Schema (%v): %s", err, r.out)
	}
}

func TestDoctor(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	findings := []host.Finding{host.OK("all there"), host.Warn("5.0 GiB free", "free some space"), host.Fail("no Docker engine answers", "systemctl start docker")}
	w.deps.checks = func() []host.Check {
		var all []host.Check
		for i, name := range []string{"binaries", "disk", "docker"} {
			all = append(all, host.Check{Name: name, Run: func(context.Context) host.Finding { return findings[i] }})
		}
		return all
	}
	golden(t, "doctor.txt", w.run("doctor").want(t, 1).out)
	var got []host.Finding
	if err := json.Unmarshal([]byte(w.run("doctor", "-o", "json").want(t, 1).out), &got); err != nil || len(got) != 3 || got[2].Check != "docker" {
		t.Errorf("findings %+v, %v", got, err)
	}
	findings[2] = host.OK("Docker answers")
	w.run("doctor").want(t, 0)
}

// TestChecksOfACloud checks that doctor checks the credentials for a cloud stack, and not the requirements for local
// nodes.
func TestChecksOfACloud(t *testing.T) {
	t.Parallel()
	w := newWorld(t).onDigitalOcean()
	w.deps.global = globalOptions{stack: "prod", dir: w.dir}
	found := map[string]host.Finding{}
	for _, c := range w.deps.doctor().Checks() {
		if c.Name == "spec" || c.Name == "credentials" || c.Name == "memory" {
			found[c.Name] = c.Run(t.Context())
		}
	}
	c := found["credentials"]
	if len(found) != 2 || c.Verdict != host.VerdictFail || !strings.HasPrefix(c.Detail, "4 secrets are missing; ") || strings.Contains(c.Detail, "\n") {
		t.Errorf("found %+v", found)
	}
}

// check runs one check of doctor.
func (w *world) check(name string) host.Finding {
	all := w.deps.doctor().Checks()
	return all[slices.IndexFunc(all, func(c host.Check) bool { return c.Name == name })].Run(w.t.Context())
}

func TestSupervision(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cluster.statuses = []api.Status{testStatus()}
	w.deps.global = globalOptions{stack: "local", dir: w.dir}
	off := fmt.Errorf("%w: Docker is elsewhere", localcloud.ErrNoSocket)
	unknown := errors.New("create the supervisor: no space left")
	for _, tc := range []struct {
		err    error
		exists bool
		want   host.Finding
		code   int
		said   string // by `up`
	}{
		{nil, true, host.OK("lost nodes of stack local are replaced"), 0, ""},
		{off, true, host.Warn("self-healing of machines is off: Docker is elsewhere", "to replace lost machines automatically, set DOCKER_HOST to the unix socket of a Docker engine on this machine"),
			0, "warning: self-healing of machines is off: Docker is elsewhere.\n"},
		{unknown, true, host.Warn("create the supervisor: no space left: lost nodes are not replaced", w.deps.command("up")+" starts it"),
			1, "error: start the supervisor and the backup store of stack \"local\": create the supervisor: no space left\nnext: devctl up tries again\n"},
		{unknown, false, host.OK("stack local is not up"), 1, ""},
	} {
		w.env.exists, w.env.unsupervised = tc.exists, tc.err
		w.deps.supervised = func(context.Context, string) error { return tc.err }
		if got := w.check("self-healing"); got != tc.want {
			t.Errorf("%v: doctor finds %+v, want %+v", tc.err, got, tc.want)
		}
		w.err.b.Reset()
		w.run("up", "--yes").want(t, tc.code, tc.said)
	}
}

func TestLeftoversAreCounted(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("stacks/Pulumi.alpha.yaml", localSpec)
	w.env.leftover = []string{"container devctl-alpha-data-1", "network devctl-alpha", "container devctl-alpha-data-2"}
	w.deps.global = globalOptions{stack: "local", dir: w.dir}
	found := w.check("leftovers")
	if want := host.Warn("stack alpha has 2 containers, 1 network, but no state", "`devctl destroy -s alpha` removes them, unless another user or DEVCTL_HOME owns them"); found != want {
		t.Errorf("got %+v", found)
	}
	w.deps.list = func(context.Context) ([]engine.StackInfo, error) { return nil, errors.New("no engine") }
	if found := w.check("leftovers"); found.Verdict != host.VerdictWarn || strings.Contains(found.Fix, "destroy") {
		t.Errorf("without the state: got %+v", found)
	}
}

func TestDataFolderThatIsNone(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.write("home", "a file")
	w.environ["DEVCTL_HOME"] = filepath.Join(w.dir, "home")
	w.deps.read = func(ctx context.Context, stack string) (map[string]engine.Output, error) {
		_, err := w.deps.engine(ctx, engine.Options{Stack: stack})
		return nil, err
	}
	w.run("status").want(t, 1, "error: use the data folder: DIR/home is not a folder\nnext: remove it, or set DEVCTL_HOME to another folder")
}

func TestVersion(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.cluster.health = map[string]api.Health{
		"198.18.0.11:9443": {Node: "main-1", Version: "0.1.0"},
		"198.18.0.12:9443": {Node: "main-2", Version: "0.1.0", Leader: true},
	}
	var v versionView
	if err := json.Unmarshal([]byte(w.run("version", "-o", "json").want(t, 0).out), &v); err != nil {
		t.Fatal(err)
	}
	if len(v.Controllers) != 3 || v.Devctl == "" || v.Engine == "" || v.Controllers[2].Error == "" {
		t.Errorf("version %+v", v)
	}
	w.env.outputs = nil
	if out := w.run("version").want(t, 0).out; strings.Contains(out, "controller") {
		t.Errorf("controllers of a stack that is not up:\n%s", out)
	}
}
