// Package e2e tests bin/devctl from the outside, as a user runs it. Each test creates a stack, which its steps share. They
// inject real faults, and check the stack with standard clients. Other stacks can run on the same machine.
package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/size"
)

// stack is a test environment with a project folder, a data directory and a unique name.
type stack struct {
	caused string // part of a lasting note that the test has caused
	name   string
	cidr   string
	dir    string
	home   string
	binary string
	env    []string // added to the test's environment
	within []string // the command that runs devctl, if it does not run directly

	progress *progress

	// These values do not change while the stack exists, so they are cached.
	redis       *outputs
	controllers *api.Client
}

// newStack creates a project from the shipped spec, with another name and network, and without its pages. It first destroys what
// an earlier run of the test left. When the test ends, it calls finish, and destroys everything.
func newStack(t *testing.T, name, cidr string) *stack {
	t.Helper()
	size.Long(t, "it needs its own stack")
	return newQuickStack(t, name, cidr)
}

// newQuickStack is newStack for a test that is part of `make test`.
func newQuickStack(t *testing.T, name, cidr string) *stack {
	t.Helper()
	root, err := filepath.Abs("../..")
	if err != nil {
		t.Fatal(err)
	}
	s := &stack{name: name, cidr: cidr, dir: t.TempDir(), home: t.TempDir(), binary: filepath.Join(root, "bin", "devctl")}
	s.progress = &progress{}
	if _, err := os.Stat(s.binary); err != nil {
		t.Fatalf("%v: run `make build` first", err)
	}
	for _, copied := range []string{"Pulumi.yaml", "stacks/Pulumi.local.yaml"} {
		data, err := os.ReadFile(filepath.Join(root, copied))
		if err != nil {
			t.Fatal(err)
		}
		s.write(t, strings.Replace(copied, "local", name, 1), string(data))
	}
	s.editSpec(t, "198.18.0.0/24", cidr)
	for _, key := range pageKeys {
		s.editSpec(t, key, "# "+key)
	}
	s.removeContainers(t)
	emptyHome := t.TempDir()
	t.Cleanup(func() {
		if t.Failed() {
			s.evidence(t)
		}
		s.discard(t, emptyHome)
		s.removeContainers(t)
	})
	t.Cleanup(func() { s.finishAtTheEnd(t) })
	return s
}

// discard destroys the stack after its test. Without the state, devctl only sweeps Docker: it neither starts Pulumi
// nor waits for controllers. That fails if the spec names a shared state, which needs the stack's own passphrase.
func (s *stack) discard(t *testing.T, emptyHome string) {
	t.Helper()
	stateless := *s
	stateless.home = emptyHome
	if stateless.run(t, "destroy", "--yes", "--no-backup").code != 0 {
		s.run(t, "destroy", "--yes", "--no-backup")
	}
}

// step runs a subtest on the stack. After a failure, later steps still run if they can.
func (s *stack) step(t *testing.T, name string, run func(*testing.T, *stack)) {
	t.Helper()
	passed, continues := s.progress.steps.Run(t, name, s.aftermath(t), func(t *testing.T) { run(t, s) })
	if !continues {
		t.FailNow()
	}
	if !passed {
		s.evidence(t) // later steps push it out of the journals
	}
}

// repeat is a step that only `make soak` runs. The reason names the test that covers it. No later step may rely on it.
func (s *stack) repeat(t *testing.T, name, reason string, run func(*testing.T, *stack)) {
	t.Helper()
	s.step(t, name, func(t *testing.T, s *stack) {
		size.Repeat(t, reason)
		run(t, s)
	})
}

func (s *stack) specFile() string { return "stacks/Pulumi." + s.name + ".yaml" }

// address returns the address with this last number in the stack's network.
func (s *stack) address(host int) string { return fmt.Sprint(strings.TrimSuffix(s.cidr, "0/24"), host) }

// endpoint returns the virtual IP.
func (s *stack) endpoint() string { return s.address(10) }

// atWorker replaces the virtual IP in a URL with the address of worker-1. A move of the virtual IP resets its connections,
// so tests of something else send their requests to one worker.
func (s *stack) atWorker(url string) string {
	return strings.Replace(url, s.endpoint(), s.address(21), 1)
}

func (s *stack) write(t *testing.T, name, content string) {
	t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o644); err != nil {
		t.Fatal(err)
	}
}

func (s *stack) read(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(s.dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

// editSpec replaces text in the stack's spec. The text must occur exactly once.
func (s *stack) editSpec(t *testing.T, from, to string) {
	t.Helper()
	spec := s.read(t, s.specFile())
	if n := strings.Count(spec, from); n != 1 {
		t.Fatalf("%q is %d times in the spec, want once", from, n)
	}
	s.write(t, s.specFile(), strings.Replace(spec, from, to, 1))
}

var pageKeys = []string{"devctl:page:", "devctl:mrRedis:"}

// withPages turns on the page and the interface of mr-redis, as in the shipped spec.
func (s *stack) withPages(t *testing.T) {
	t.Helper()
	for _, key := range pageKeys {
		s.editSpec(t, "# "+key, key)
	}
}

// withoutRedis leaves the Redis Cluster out of the spec. The stack then has 5 nodes, and starts faster.
func (s *stack) withoutRedis(t *testing.T) {
	t.Helper()
	s.editSpec(t, three, "count: 0")
	s.editSpec(t, "shards: 3", "shards: 0")
}

// result is the output, exit code and duration of a command.
type result struct {
	stdout, stderr string
	code           int
	took           time.Duration
}

// command returns a devctl command for this stack.
func (s *stack) command(ctx context.Context, args ...string) *exec.Cmd {
	if args[0] == "up" || args[0] == "destroy" || args[0] == "ca" {
		s.redis, s.controllers = nil, nil
	}
	line := slices.Concat(s.within, []string{s.binary, "--stack", s.name}, args)
	cmd := exec.CommandContext(ctx, line[0], line[1:]...)
	cmd.Dir = s.dir
	// The steps of a test share a stack, and each replaces the services of the one before it.
	cmd.Env = append(append(os.Environ(), "DEVCTL_HOME="+s.home, "DEVCTL_ALLOW_DATA_LOSS=true"), s.env...)
	return cmd
}

// commandTime is the time limit of a command. If a command takes longer, it probably hangs.
const commandTime = 15 * time.Minute

// run runs devctl on this stack and never fails the test.
func (s *stack) run(t *testing.T, args ...string) result {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), commandTime)
	defer cancel()
	cmd := s.command(ctx, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 20 * time.Second
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	start := time.Now()
	err := cmd.Run()
	r := result{stdout: stdout.String(), stderr: stderr.String(), code: cmd.ProcessState.ExitCode(), took: time.Since(start)}
	note(t, "devctl %s: exit %d after %v", strings.Join(args, " "), r.code, r.took.Round(10*time.Millisecond))
	if args[0] == "up" && r.code == 0 {
		s.progress.hasRun.Store(true)
	}
	var exit *exec.ExitError
	if err != nil && !errors.As(err, &exit) {
		note(t, "devctl %s: %v", strings.Join(args, " "), err)
	}
	return r
}

// must runs devctl on this stack and fails the test unless it exits 0.
func (s *stack) must(t *testing.T, args ...string) result {
	t.Helper()
	r := s.run(t, args...)
	if r.code != 0 {
		note(t, "devctl %s printed\n--- stdout\n%s\n--- stderr\n%s", strings.Join(args, " "), r.stdout, r.stderr)
		t.Fatalf("devctl %s: exit %d: %s", strings.Join(args, " "), r.code, brief(r.stderr))
	}
	return r
}

// status returns the current status from the controllers.
func (s *stack) status(t *testing.T) api.Status {
	t.Helper()
	return s.waitStatus(t, "the controllers answer", func(api.Status) error { return nil })
}

// waitStatus polls the status until wrong returns no error.
func (s *stack) waitStatus(t *testing.T, what string, wrong func(api.Status) error) api.Status {
	t.Helper()
	var st api.Status
	poll.Until(t, what, func() (err error) {
		if st, err = s.ask(t); err != nil {
			return err
		}
		return wrong(st)
	})
	return st
}

// ask returns the status. It asks the controllers directly if it can reach them, because running devctl each time costs
// much more.
func (s *stack) ask(t *testing.T) (st api.Status, err error) {
	if s.within != nil {
		r := s.run(t, "status", "-o", "json")
		if r.stdout == "" || r.stderr != "" && r.code != 0 { // a stack that is down only sets the exit code
			return st, fmt.Errorf("status: exit %d: %s", r.code, r.stderr)
		}
		return st, json.Unmarshal([]byte(r.stdout), &st)
	}
	if s.controllers == nil {
		if s.controllers, err = s.dial(); err != nil {
			return st, err
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	return s.controllers.Status(ctx)
}

// dial returns an API client with an admin's certificate.
func (s *stack) dial() (*api.Client, error) {
	read := func(name string) (string, error) {
		text, err := exec.Command("docker", "exec", "devctl-"+s.name+"-main-1", "cat", api.PKIDir+"/"+name).Output()
		return string(text), err
	}
	cert, err := read("ca.crt")
	if err != nil {
		return nil, err
	}
	key, err := read("ca.key")
	if err != nil {
		return nil, err
	}
	ca := pki.Pair{Cert: cert, Key: key}
	admin, err := ca.Issue(pki.Profile{CommonName: "admin", Organization: "devctl:admin", Client: true}, time.Now())
	if err != nil {
		return nil, err
	}
	config, err := pki.ClientTLS(cert, admin)
	if err != nil {
		return nil, err
	}
	var endpoints []string
	for i := range 3 {
		endpoints = append(endpoints, fmt.Sprint(s.address(11+i), ":", api.ControllerPort))
	}
	return api.NewClient(endpoints, config), nil
}

// healthy waits until the stack is healthy and has this number of nodes. If since is set, each node must also have sent
// a heartbeat after that time.
func (s *stack) healthy(t *testing.T, nodes int, since ...time.Time) api.Status {
	t.Helper()
	st := s.waitStatus(t, "the stack is healthy", func(st api.Status) error {
		if len(since) > 0 {
			if i := slices.IndexFunc(st.Nodes, func(n api.NodeStatus) bool { return !n.LastHeartbeat.After(since[0]) }); i >= 0 {
				return fmt.Errorf("%s was not heard of since", st.Nodes[i].Name)
			}
		}
		st.Problems = slices.DeleteFunc(slices.Clone(st.Problems), s.isCaused)
		return unwell(st, nodes)
	})
	if len(since) > 0 {
		note(t, "healthy after %v", time.Since(since[0]).Round(100*time.Millisecond))
	}
	return st
}

func (s *stack) isCaused(problem string) bool {
	return s.caused != "" && strings.Contains(problem, s.caused)
}

// redisIncident matches the notes that stay for ten minutes after repeated faults, or after a busy machine has held up a command.
var redisIncident = regexp.MustCompile(`has changed its primary \d+ times|was blocked for .* by the command`)

// unwell returns an error that lists what a stack with this number of nodes lacks to be healthy.
func unwell(st api.Status, nodes int) error {
	var lacks []error
	lack := func(format string, args ...any) { lacks = append(lacks, fmt.Errorf(format, args...)) }
	// The warning about moves lasts for ten minutes, and soaks force them all the time.
	stopped := st.Conditions.With(api.CodeServiceStopped).Grouped().Sentences()
	unexpected := func(problem string) bool {
		if slices.Contains(stopped, problem) {
			return false
		}
		return !redisIncident.MatchString(problem) && (!soaking() || !strings.HasPrefix(problem, "the endpoint has moved"))
	}
	if !st.Healthy || !st.Settled || slices.ContainsFunc(st.Problems, unexpected) {
		lack("healthy %v, settled %v, problems %q", st.Healthy, st.Settled, st.Problems)
	}
	if len(st.Nodes) != nodes {
		lack("%d nodes, want %d", len(st.Nodes), nodes)
	}
	for _, n := range st.Nodes {
		if n.State != "ready" || n.ID == "" || n.Zone == "" {
			lack("node %+v", n)
		}
		for _, u := range n.Units {
			if u.Active != "active" {
				lack("%s on %s is %s (%s): %s", u.Name, n.Name, u.Active, u.Sub, u.Message)
			}
		}
	}
	mains := len(slices.DeleteFunc(slices.Clone(st.Nodes), func(n api.NodeStatus) bool { return n.Role != api.RoleMain }))
	if st.Etcd.Members != mains || st.Etcd.Healthy != mains || st.Etcd.Leader == "" {
		lack("etcd %+v", st.Etcd)
	}
	r := st.Redis
	hasRedis := st.Endpoint.Port > 0
	if hasRedis && (r.State != "ok" || r.SlotsAssigned != 16384 || r.Primaries != 3 || r.Replicas < 3 || len(r.Shards) != 3) {
		lack("redis %+v", r)
	}
	for _, shard := range r.Shards {
		if len(shard.Replicas) == 0 {
			lack("slots %s have no replica", shard.Slots)
		}
		for _, replica := range shard.Replicas {
			if replica.Zone == shard.Primary.Zone || !replica.InSync {
				lack("slots %s: replica %+v of primary %+v", shard.Slots, replica, shard.Primary)
			}
		}
	}
	if st.Endpoint.Holder == "" {
		lack("nobody holds the endpoint")
	}
	return errors.Join(lacks...)
}

// outputs is the part of `devctl outputs` that tests need.
type outputs struct {
	Redis struct {
		Address  string `json:"address"`
		Port     int    `json:"port"`
		Username string `json:"username"`
		Password string `json:"password"`
		URL      string `json:"url"`
	} `json:"redis"`
	CA    string `json:"ca"`
	Stats struct {
		URL      string `json:"url"`
		Username string `json:"username"`
		Password string `json:"password"`
	} `json:"stats"`
}

// outputs returns what a client needs, including the password.
func (s *stack) outputs(t *testing.T) outputs {
	t.Helper()
	if s.redis == nil {
		r := s.must(t, "outputs", "-o", "json", "--show-secrets")
		if err := json.Unmarshal([]byte(r.stdout), &s.redis); err != nil {
			t.Fatalf("outputs -o json is not valid JSON: %v\n%s", err, r.stdout)
		}
	}
	return *s.redis
}

// node returns the node with this name from the status.
func node(t *testing.T, st api.Status, name string) api.NodeStatus {
	t.Helper()
	for _, n := range st.Nodes {
		if n.Name == name {
			return n
		}
	}
	t.Fatalf("no node %q in %v", name, st.Nodes)
	return api.NodeStatus{}
}

// docker runs the Docker client. Tests use it to inject faults without devctl.
func docker(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.Command("docker", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("docker %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

// pause pauses containers.
func pause(t *testing.T, ids ...string) {
	t.Helper()
	insist(t, "already paused", slices.Concat([]string{"pause"}, ids))
}

// remove removes containers with their disks, all at the same time.
func remove(t *testing.T, ids ...string) {
	t.Helper()
	insist(t, "No such container", slices.Concat([]string{"rm", "--force", "--volumes"}, ids))
}

// insist repeats a Docker command for some containers until it succeeds, or Docker says that it is done. Pausing and
// removing can fail while the container's processes start others, as on a busy machine.
func insist(t *testing.T, done string, command []string) {
	t.Helper()
	poll.Until(t, "docker "+strings.Join(command, " "), func() error {
		out, err := exec.Command("docker", command...).CombinedOutput()
		if err == nil || len(out) == 0 {
			return err
		}
		for line := range strings.Lines(string(out)) { // the ID of each container, or an error
			if line = strings.TrimSpace(line); !strings.Contains(line, done) && !slices.Contains(command, line) {
				return fmt.Errorf("%w: %s", err, line)
			}
		}
		return nil
	})
}

// complete returns the status once no node is missing.
func (s *stack) complete(t *testing.T) api.Status {
	t.Helper()
	return s.waitStatus(t, "no node is missing", func(st api.Status) error {
		if len(st.Missing) > 0 {
			return fmt.Errorf("%s is", st.Missing[0].Name)
		}
		return nil
	})
}

// started returns the start time, main process and number of restarts of every devctl unit on every node.
func (s *stack) started(t *testing.T) map[string]string {
	t.Helper()
	all := map[string]string{}
	for _, n := range s.complete(t).Nodes {
		show := []string{"exec", n.ID, "systemctl", "show", "--property=Id,MainPID,ActiveEnterTimestampMonotonic,NRestarts"}
		for _, u := range n.Units {
			show = append(show, u.Name)
		}
		for unit := range strings.SplitSeq(docker(t, show...), "\n\n") {
			id, _ := strings.CutPrefix(unit[strings.Index(unit, "Id="):], "Id=")
			name, _, _ := strings.Cut(id, "\n")
			all[n.Name+" "+name] = unit
		}
	}
	return all
}

// unchanged checks that `up` has nothing to change. On a busy machine, a heartbeat may be late. Then `up` waits for it and
// does not say "No changes", but the next one does.
func (s *stack) unchanged(t *testing.T) {
	t.Helper()
	before, started := s.complete(t), s.started(t)
	poll.Until(t, "up has nothing to change", func() error {
		if r := s.must(t, "up", "--yes"); !strings.HasPrefix(r.stdout, "No changes") {
			return fmt.Errorf("it says:\n%s%s", r.stdout, r.stderr)
		}
		return nil
	})
	sameProcesses(t, started, s.started(t))
	sameMachines(t, before, s.complete(t))
}

// labelled lists the stack's resources in Docker with their kind.
func (s *stack) labelled(t *testing.T) []string {
	t.Helper()
	filter := "label=devctl.stack=" + s.name
	var all []string
	for kind, list := range map[string]string{
		"container": docker(t, "ps", "--all", "--quiet", "--filter", filter),
		"network":   docker(t, "network", "ls", "--quiet", "--filter", filter),
		"volume":    docker(t, "volume", "ls", "--quiet", "--filter", filter),
	} {
		for id := range strings.FieldsSeq(list) {
			all = append(all, kind+" "+id)
		}
	}
	return all
}

// removeContainers removes what devctl did not remove, because the next run must start from scratch.
func (s *stack) removeContainers(t *testing.T) {
	t.Helper()
	for _, object := range s.labelled(t) {
		kind, id, _ := strings.Cut(object, " ")
		if kind == "container" {
			remove(t, id)
		}
	}
	for _, object := range s.labelled(t) {
		if kind, id, _ := strings.Cut(object, " "); kind != "container" {
			docker(t, kind, "rm", id)
		}
	}
	for volume := range strings.FieldsSeq(docker(t, "volume", "ls", "--quiet", "--filter", "label=devctl.backups="+s.name)) {
		docker(t, "volume", "rm", volume) // backups outlive the stack
	}
}

// evidence prints the status and the logs of a stack.
func (s *stack) evidence(t *testing.T) {
	t.Helper()
	r := s.run(t, "status", "--verbose")
	note(t, "status:\n%s%s", r.stdout, r.stderr)
	ask := func(args ...string) string {
		out, err := s.ownDocker(args...).CombinedOutput()
		if err != nil {
			return fmt.Sprintf("%s(%v)", out, err)
		}
		return string(out)
	}
	containers := ask("ps", "--all", "--format", "{{.Names}} {{.Status}}", "--filter", "label=devctl.stack="+s.name)
	note(t, "containers:\n%s", containers)
	for line := range strings.Lines(containers) {
		name, _, _ := strings.Cut(line, " ")
		if strings.HasSuffix(name, "-supervisor") || strings.HasSuffix(name, "-backup-store") {
			note(t, "log of %s:\n%s", name, ask("logs", "--tail", "100", name))
			continue
		}
		note(t, "journal of %s:\n%s", name, ask("exec", name, "journalctl", "--no-pager", "-n", "60", "-p", "info"))
	}
}
