package agent

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/agent/readiness"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/rediscluster"
	"devctl/internal/proxy/haproxy"
	"devctl/test/poll"
)

// fakeSystemd does at once what systemd would do to units whose files are in dir.
type fakeSystemd struct {
	dir   string
	state map[string]unitState
	calls []string
	fail  map[string]error // by call
	hold  bool             // jobs stay queued
}

func (f *fakeSystemd) call(verb, unit string) error {
	call := strings.TrimSpace(verb + " " + unit)
	f.calls = append(f.calls, call)
	return f.fail[call]
}

func (f *fakeSystemd) units(_ context.Context, names []string) (map[string]unitState, error) {
	out := map[string]unitState{}
	for _, name := range names {
		s, ok := f.state[name]
		if !ok {
			s = unitState{Active: "inactive", Sub: "dead"}
		}
		_, err := os.Stat(filepath.Join(f.dir, name))
		s.Known = err == nil
		out[name] = s
	}
	return out, f.fail["units"]
}

func (f *fakeSystemd) reload(context.Context) error                { return f.call("reload", "") }
func (f *fakeSystemd) enable(_ context.Context, unit string) error { return f.call("enable", unit) }
func (f *fakeSystemd) forget(_ context.Context, unit string) error { return f.call("forget", unit) }

func (f *fakeSystemd) disable(_ context.Context, unit string) error {
	_, err := os.Stat(filepath.Join(f.dir, unit))
	return errors.Join(err, f.call("disable", unit))
}

func (f *fakeSystemd) restart(_ context.Context, unit string) error {
	if f.hold {
		f.state[unit] = unitState{Active: "active", Sub: "running", Job: "restart"}
	} else {
		f.state[unit] = unitState{Active: "active", Sub: "running"}
	}
	return f.call("restart", unit)
}

func (f *fakeSystemd) applyMemoryLimit(_ context.Context, unit string) error {
	return f.call("limit", unit)
}

func (f *fakeSystemd) refresh(_ context.Context, unit string) error { return f.call("refresh", unit) }

func (f *fakeSystemd) start(_ context.Context, unit string) error {
	f.state[unit] = unitState{Active: "active", Sub: "running"}
	return f.call("start", unit)
}

func (f *fakeSystemd) stop(_ context.Context, unit string) error {
	f.state[unit] = unitState{Active: "inactive", Sub: "dead"}
	return f.call("stop", unit)
}

// bench is a node with a reconciler.
type bench struct {
	t       *testing.T
	root    string
	systemd *fakeSystemd
	secrets map[string]string
	down    error // etcd's error instead of a secret
	r       *reconciler
	base    []api.UnitStatus
	units   []api.UnitStatus
}

func newBench(t *testing.T) *bench {
	root := t.TempDir()
	unitDir := filepath.Join(root, "systemd")
	if err := os.Mkdir(unitDir, 0o755); err != nil {
		t.Fatal(err)
	}
	b := &bench{t: t, root: root, secrets: map[string]string{"redis-admin": "pw1"},
		systemd: &fakeSystemd{dir: unitDir, state: map[string]unitState{}, fail: map[string]error{}}}
	b.restartAgent()
	return b
}

// restartAgent creates a new reconciler that knows only what is on disk.
func (b *bench) restartAgent() {
	b.t.Helper()
	state := filepath.Join(b.root, "agent", "units.json")
	owned, err := loadOwned(state)
	if err != nil {
		b.t.Fatal(err)
	}
	b.r = &reconciler{
		hidden: unitSecrets{}, checks: &checks{}, readiness: readiness.New(readiness.Machine{Crashes: readiness.Crashes(b.t.TempDir())}),
		systemd: b.systemd, log: slog.New(slog.DiscardHandler), unitDir: b.systemd.dir, stateFile: state, owned: owned,
		base: []string{"devctl-agent.service"},
		secrets: func(_ context.Context, name string) (string, error) {
			if b.down != nil {
				return "", b.down
			}
			return passwords(b.secrets)(name)
		},
		kinds: []kind.Agent{{
			Renews: rediscluster.Kind.Agent.Renews,
			Renew:  func(context.Context, kind.Node, api.Assignment, []api.File) error { return nil },
		}},
		journal: func(_ context.Context, unit string) (string, error) { return "last words of " + unit, nil },
		report: func(_ map[string]applied, base, units []api.UnitStatus, _ *api.Summary) {
			b.base, b.units = base, units
		},
	}
}

func (b *bench) assign(assignments ...api.Assignment) {
	b.r.desired = map[string]api.Assignment{}
	for _, a := range assignments {
		b.r.desired[a.Unit] = a
	}
}

// pass makes a full pass and returns the calls to systemd.
func (b *bench) pass() ([]string, error) {
	b.systemd.calls = nil
	err := b.r.pass(context.Background(), true)
	return b.systemd.calls, err
}

func (b *bench) expect(step string, want ...string) {
	b.t.Helper()
	got, err := b.pass()
	if err != nil {
		b.t.Errorf("%s: %v", step, err)
	}
	if d := cmp.Diff(want, got); d != "" {
		b.t.Errorf("%s: calls (-want +got):\n%s", step, d)
	}
}

func (b *bench) redis(hash, text string) api.Assignment {
	me := api.File{UID: os.Getuid(), GID: os.Getgid()}
	conf, data := me, me
	conf.Path, conf.Mode, conf.Content = filepath.Join(b.root, "services", "redis-1.service", "redis.conf"), 0o600, "requirepass ${secret:redis-admin}\n"
	data.Path, data.Mode = filepath.Join(b.root, "data", "redis-1"), 0o700
	return api.Assignment{Node: "data-1", Unit: "redis-1.service", Text: text, Files: []api.File{conf}, Dirs: []api.File{data}, Shard: 1, Hash: hash}
}

func (b *bench) read(path ...string) string {
	text, err := os.ReadFile(filepath.Join(append([]string{b.root}, path...)...))
	if errors.Is(err, fs.ErrNotExist) {
		return "-"
	}
	if err != nil {
		b.t.Fatal(err)
	}
	return string(text)
}

// TestDeploymentNeedsNoReload uses a server, where a new instance must still stop after the handover.
func TestDeploymentNeedsNoReload(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.r.node.Platform = facts.Servers
	image := api.Assignment{Unit: "devctl-image-web-1.service", Text: "[Unit]\n", Hash: "i1"}
	web := api.Assignment{Unit: "app-web-1.service", Text: "[Unit]\n", Hash: "w1"}
	b.assign(image, web)
	b.expect("new", "enable "+web.Unit, "enable "+image.Unit, "restart "+image.Unit, "restart "+web.Unit)
	if got := b.read("systemd", web.Unit+".d", "order.conf"); !strings.Contains(got, "Before=multi-user.target devctl-shutdown.service") {
		t.Errorf("the instance has the drop-in %q", got)
	}

	b.assign()
	b.expect("replaced", "stop "+web.Unit, "stop "+image.Unit)
	b.expect("stopped", "disable "+web.Unit, "forget "+web.Unit, "disable "+image.Unit, "forget "+image.Unit)
	if left, err := os.ReadDir(b.systemd.dir); len(left) > 0 {
		t.Errorf("left among the units: %v, %v", left, err)
	}
}

func TestPauseAfterAChange(t *testing.T) {
	t.Parallel()
	now := time.Now()
	for _, tc := range []struct {
		name                    string
		pace, since, pass, want time.Duration
	}{
		{name: "all is ready", pace: lookInterval, want: lookInterval},
		{name: "a unit has just begun to start", pace: hurryInterval, want: rushInterval},
		{name: "on a busy node", pace: hurryInterval, pass: 10 * time.Millisecond, want: 40 * time.Millisecond},
		{name: "on a very busy node", pace: hurryInterval, pass: time.Second, want: hurryInterval},
		{name: "it takes long", pace: hurryInterval, since: time.Minute, want: hurryInterval},
	} {
		r := reconciler{pace: func() time.Duration { return tc.pace }, changed: now.Add(-tc.since)}
		if got := r.pauseAfter(tc.pass, now); got != tc.want {
			t.Errorf("%s: got %v, want %v", tc.name, got, tc.want)
		}
	}
}

func TestNewMachineLoadsImagesFirst(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	image, redis := api.Assignment{Unit: "devctl-image-redis.service", Text: "[Unit]\n", Hash: "i1"}, b.redis("h1", "[Unit]\n")
	redis.Needs = image.Unit
	b.assign(image, redis)
	b.expect("new", "enable "+image.Unit, "restart "+image.Unit)
	b.systemd.state[image.Unit] = unitState{Active: "activating", Sub: "start"}
	b.expect("during the download")
	b.systemd.state[image.Unit] = unitState{Active: "active", Sub: "exited"}
	b.expect("after the download", "enable redis-1.service", "restart redis-1.service")

	b.systemd.state[image.Unit] = unitState{Active: "activating", Sub: "start"}
	b.systemd.state[redis.Unit] = unitState{Active: "failed", Sub: "failed"}
	b.expect("a crash during the next download", "start redis-1.service")
}

// TestReload checks that a unit that can reload its files only restarts if its unit file changes.
func TestReload(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	with := func(hash, text, content string) api.Assignment {
		a := b.redis(hash, text)
		a.Reloads, a.Files[0].Content = true, content
		return a
	}
	b.assign(with("h1", "[Unit]\n", "one"))
	b.expect("new", "enable redis-1.service", "restart redis-1.service")
	b.assign(with("h2", "[Unit]\n", "two"))
	b.expect("another file", "enable redis-1.service", "refresh redis-1.service")
	b.systemd.state["redis-1.service"] = unitState{Active: "activating", Sub: "start"}
	b.assign(with("h2b", "[Unit]\n", "too early"))
	b.expect("another file while it starts", "enable redis-1.service", "restart redis-1.service")
	b.assign(with("h3", "[Service]\n", "three"))
	b.expect("another unit file", "enable redis-1.service", "reload", "restart redis-1.service")
	if got := b.read("services", "redis-1.service", "redis.conf"); got != "three" {
		t.Errorf("the file is %q", got)
	}
	mounted := func(hash, content string) api.Assignment {
		a := with(hash, "[Service]\n", "three")
		hosts := filepath.Join(b.root, "services", "redis-1.service", "hosts")
		a.Files = append(a.Files, api.File{Path: hosts, Mode: 0o444, Content: content, Live: true})
		return a
	}
	b.assign(mounted("h4", "one"))
	b.expect("a new file", "enable redis-1.service", "refresh redis-1.service")
	b.assign(mounted("h5", "two"))
	b.expect("a file whose changes it sees", "enable redis-1.service", "start redis-1.service")
	b.systemd.fail["reload"] = errors.New("no")
	b.assign(with("h6", "[Unit]\n", "four"))
	if _, err := b.pass(); err == nil {
		t.Error("systemd failed, and the pass did not")
	}
	b.systemd.fail = map[string]error{}
	b.expect("an installation that did not finish", "enable redis-1.service", "reload", "restart redis-1.service")
}

// TestUnitWithoutFiles changes only what a unit waits for. The first service of a stack does this to the units of its disks.
func TestUnitWithoutFiles(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.r.kinds[0].Renew = func(context.Context, kind.Node, api.Assignment, []api.File) error {
		return errors.New("it is not Redis")
	}
	b.assign(api.Assignment{Unit: "disk.service", Text: "[Unit]\n", Hash: "h1"})
	b.expect("new", "enable disk.service", "restart disk.service")
	b.assign(api.Assignment{Unit: "disk.service", Text: "[Unit]\n", Hash: "h2"})
	b.expect("the same text", "enable disk.service", "start disk.service")
	b.assign(api.Assignment{Unit: "disk.service", Text: "[Service]\n", Hash: "h3"})
	b.expect("another text", "enable disk.service", "reload", "restart disk.service")
}

// TestPasswordsOfRedis checks that a Redis member with new passwords only restarts if it accepts none that the agent knows.
func TestPasswordsOfRedis(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	var answer error
	var set []string
	b.r.kinds[0].Renew = func(_ context.Context, _ kind.Node, _ api.Assignment, files []api.File) error {
		set = append(set, files[0].Content)
		return answer
	}
	with := func(hash, content string) api.Assignment {
		a := b.redis(hash, "[Unit]\n")
		a.Files[0].Content = content
		return a
	}
	b.assign(with("h1", "maxmemory 1\nmasterauth ${secret:redis-admin}\n"))
	b.expect("new", "enable redis-1.service", "restart redis-1.service")
	b.secrets["redis-admin"] = "pw2"
	b.expect("another secret", "enable redis-1.service")
	b.assign(with("h2", "maxmemory 1\nmasterauth other\n"))
	answer = errors.New("connection refused")
	if calls, err := b.pass(); err == nil || !slices.Contains(calls, "start redis-1.service") || b.units[0].Hash != "" {
		t.Errorf("without an answer: %v, calls %q, units %+v", err, calls, b.units)
	}
	answer = nil
	b.expect("it answers again", "enable redis-1.service", "reload", "limit redis-1.service")
	want := []string{"maxmemory 1\nmasterauth pw2\n", "maxmemory 1\nmasterauth other\n", "maxmemory 1\nmasterauth other\n"}
	if d := cmp.Diff(want, set); d != "" {
		t.Errorf("files with the passwords (-want +got):\n%s", d)
	}
	answer = fmt.Errorf("%w: WRONGPASS", kind.ErrRefused)
	b.assign(with("h3", "maxmemory 1\nmasterauth third\n"))
	b.expect("it refuses the password", "enable redis-1.service", "restart redis-1.service")
	b.assign(with("h4", "maxmemory 2\nmasterauth fourth\n"))
	b.expect("more than a password", "enable redis-1.service", "restart redis-1.service")
}

func TestReconcileLife(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	conf := []string{"services", "redis-1.service", "redis.conf"}

	b.expect("before etcd has answered")
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("assigned", "enable redis-1.service", "restart redis-1.service")
	if got := b.read(conf...); got != "requirepass pw1\n" {
		t.Errorf("redis.conf is %q", got)
	}
	if got := b.read("systemd", "redis-1.service"); got != "[Unit]\n" {
		t.Errorf("unit file is %q", got)
	}
	want := []api.UnitStatus{{Name: "redis-1.service", Active: "active", Sub: "running", Hash: "h1"}}
	if d := cmp.Diff(want, b.units); d != "" {
		t.Errorf("status (-want +got):\n%s", d)
	}
	if len(b.base) != 1 || b.base[0].Name != "devctl-agent.service" {
		t.Errorf("units of the machine are %v", b.base)
	}
	if err := os.WriteFile(filepath.Join(b.root, "data", "redis-1", "appendonly.aof"), []byte("data"), 0o600); err != nil {
		t.Fatal(err)
	}

	b.expect("nothing new")
	b.restartAgent()
	b.expect("agent restarted, etcd silent")
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("agent restarted")

	b.assign(b.redis("h2", "[Unit]\nDescription=2\n"))
	b.expect("changed", "enable redis-1.service", "reload", "restart redis-1.service")
	b.secrets["redis-admin"] = "pw2"
	b.expect("secret changed", "enable redis-1.service", "refresh redis-1.service") // systemd restarts what cannot reload
	if got := b.read(conf...); got != "requirepass pw2\n" {
		t.Errorf("redis.conf is %q", got)
	}
	b.systemd.state["redis-1.service"] = stopped
	b.expect("stopped by hand", "start redis-1.service")

	b.assign()
	b.expect("withdrawn", "stop redis-1.service")
	b.restartAgent()
	b.assign()
	b.expect("stopped", "disable redis-1.service", "forget redis-1.service", "reload")
	if unit, file := b.read("systemd", "redis-1.service"), b.read(conf...); unit != "-" || file != "-" {
		t.Errorf("left behind: unit %q, file %q", unit, file)
	}
	if got := b.read("data", "redis-1", "appendonly.aof"); got != "data" {
		t.Errorf("data is %q", got)
	}
	if len(b.units) != 0 {
		t.Errorf("still reported: %v", b.units)
	}
	b.expect("gone")
}

func TestReconcileAssignedAgainWhileItStops(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("assigned", "enable redis-1.service", "restart redis-1.service")
	b.assign()
	b.expect("withdrawn", "stop redis-1.service")
	b.systemd.state["redis-1.service"] = unitState{Known: true, Active: "deactivating", Job: "stop"}
	if b.expect("while it stops"); len(b.units) != 1 || b.units[0].Hash != "h1" { // so the controllers wait for it
		t.Errorf("it reports %+v", b.units)
	}
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("assigned again", "enable redis-1.service", "restart redis-1.service")
}

func TestReconcileReportsTheVolumeOfAStoppingUnit(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	a := b.redis("h1", "[Unit]\n")
	a.Instance = &api.Instance{Volumes: []string{"data"}}
	b.assign(a)
	b.expect("assigned", "enable redis-1.service", "restart redis-1.service")

	b.assign()
	b.expect("withdrawn", "stop redis-1.service")
	b.systemd.state["redis-1.service"] = unitState{Known: true, Active: "deactivating", Job: "stop"}
	if b.expect("while it stops"); len(b.units) != 1 || !b.units[0].Mounts {
		t.Errorf("it reports %+v", b.units)
	}
}

func TestReconcileResumesARemoval(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("new", "enable redis-1.service", "restart redis-1.service")
	b.assign()
	b.expect("unassigned", "stop redis-1.service")
	before := b.r.owned
	b.expect("stopped", "disable redis-1.service", "forget redis-1.service", "reload")

	// The agent ends before it has saved that the unit is gone.
	if err := saveOwned(b.r.stateFile, before); err != nil {
		t.Fatal(err)
	}
	b.restartAgent()
	b.assign()
	b.expect("resumed", "forget redis-1.service", "reload")
	if len(b.r.owned) > 0 {
		t.Errorf("the agent still owns %v", b.r.owned)
	}
}

func TestReconcileNewVersionDropsFiles(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	a := b.redis("h1", "[Unit]\n")
	acl := a.Files[0]
	acl.Path = filepath.Join(filepath.Dir(acl.Path), "users.acl")
	a.Files = append(a.Files, acl)
	b.assign(a)
	b.expect("assigned", "enable redis-1.service", "restart redis-1.service")
	b.assign(b.redis("h2", "[Unit]\n"))
	b.expect("changed", "enable redis-1.service", "restart redis-1.service")
	if got := b.read("services", "redis-1.service", "users.acl"); got != "-" {
		t.Errorf("a file of the old version is still there: %q", got)
	}
}

func TestReconcileWithoutAnAnswerChangesNothing(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("assigned", "enable redis-1.service", "restart redis-1.service")
	b.down = errors.New("read /devctl/v1/secrets/redis-admin: context deadline exceeded")
	b.assign(b.redis("h2", "[Unit]\n"))
	calls, err := b.pass()
	conf := filepath.Join(b.root, "services", "redis-1.service", "redis.conf")
	want := "fill in " + conf + ": read /devctl/v1/secrets/redis-admin: context deadline exceeded"
	if err == nil || err.Error() != "redis-1.service: "+want {
		t.Errorf("got error %v, want redis-1.service: %s", err, want)
	}
	if len(calls) > 0 {
		t.Errorf("systemd got the calls %v", calls)
	}
	status := []api.UnitStatus{{Name: "redis-1.service", Active: "active", Sub: "running", Hash: "h1", Message: want}}
	if d := cmp.Diff(status, b.units); d != "" {
		t.Errorf("status (-want +got):\n%s", d)
	}
	b.down = nil
	b.expect("answers again", "enable redis-1.service") // it runs with the same files
}

// TestReconcileTriesAgainWhenEtcdAnswers checks that a pass that failed without etcd runs again as soon as etcd
// responds, even if the next retry is far away. The reported problem must go.
func TestReconcileTriesAgainWhenEtcdAnswers(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	messages := make(chan string)
	b.r.pace = func() time.Duration { return time.Hour }
	b.r.report = func(_ map[string]applied, _, units []api.UnitStatus, _ *api.Summary) { messages <- units[0].Message }
	ctx, cancel := context.WithCancel(t.Context())
	desired, ended := make(chan assigned), make(chan error)
	go func() { ended <- b.r.run(ctx, desired) }()
	set := map[string]api.Assignment{"redis-1.service": b.redis("h1", "[Unit]\n")}
	tell := func() string {
		desired <- assigned{units: set}
		return <-messages
	}
	if got := tell(); got != "" {
		t.Errorf("installed, and the message is %q", got)
	}
	b.down = errors.New("context deadline exceeded")
	set = map[string]api.Assignment{"redis-1.service": b.redis("h2", "[Unit]\n")}
	if got := tell(); !strings.HasSuffix(got, "context deadline exceeded") {
		t.Errorf("etcd is away, and the message is %q", got)
	}
	b.down = nil
	if got := tell(); got != "" {
		t.Errorf("etcd answers, and the message is %q", got)
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("run ended with %v", err)
	}
}

func TestFreedPortIsNoticed(t *testing.T) {
	t.Parallel()
	squatter, err := net.Listen("tcp", "127.0.7.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer squatter.Close()
	config := api.File{Path: haproxy.ServicesConfig, Content: fmt.Sprintf("    bind %s\n", squatter.Addr())}
	b := newBench(t)
	b.assign(api.Assignment{Unit: "services-proxy.service", Hash: "h1", Files: []api.File{config}})
	b.r.render(t.Context())
	if b.r.obstacleGone() {
		t.Error("a port that is still taken causes a full pass")
	}
	squatter.Close()
	poll.Until(t, "the free port causes a full pass", func() error {
		if !b.r.obstacleGone() {
			return errors.New("it counts as taken")
		}
		return nil
	})
	b.r.render(t.Context())
	if b.r.obstacleGone() {
		t.Error("the free port causes a second full pass")
	}
}

func TestReconcileFailuresOfOneUnitStayWithIt(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	bad, good := b.redis("h1", "[Unit]\n"), api.Assignment{Unit: "haproxy.service", Text: "[Unit]\n", Hash: "h1"}
	b.systemd.fail["restart redis-1.service"] = errors.New("unit has a bad unit file setting")
	b.assign(bad, good)
	_, err := b.pass()
	if want := "redis-1.service: restart it: unit has a bad unit file setting"; err == nil || err.Error() != want {
		t.Errorf("got error %v, want %s", err, want)
	}
	// The unit is owned, so that it can be removed, but not applied, so that it is retried.
	if got := b.r.owned["redis-1.service"]; got.Hash != "" || len(got.Files) != 1 {
		t.Errorf("owned as %+v", got)
	}
	if got := b.r.owned["haproxy.service"].Hash; got != "h1" {
		t.Errorf("the other unit was applied as %q", got)
	}
	b.systemd.calls = nil
	if err := b.r.pass(context.Background(), false); err != nil || len(b.systemd.calls) > 0 {
		t.Errorf("tried again at once: %v, error %v", b.systemd.calls, err)
	}
	delete(b.systemd.fail, "restart redis-1.service")
	b.expect("next full pass", "enable redis-1.service", "reload", "restart redis-1.service")
}

func TestReconcileReloadFails(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("new", "enable redis-1.service", "restart redis-1.service")
	b.systemd.fail["reload"] = errors.New("no answer")
	b.assign(b.redis("h2", "[Unit]\n# changed\n"))
	calls, err := b.pass()
	if want := "redis-1.service: reload systemd: no answer"; err == nil || err.Error() != want {
		t.Errorf("got error %v, want %s", err, want)
	}
	if !slices.Equal(calls, []string{"enable redis-1.service", "reload"}) {
		t.Errorf("systemd got the calls %v", calls)
	}
}

func TestReconcileSystemdAway(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.assign(b.redis("h1", "[Unit]\n"))
	b.systemd.fail["units"] = errors.New("connect to systemd: no such file")
	calls, err := b.pass()
	if err == nil || err.Error() != "connect to systemd: no such file" || len(calls) > 0 {
		t.Errorf("got error %v, calls %v", err, calls)
	}
}

func TestReconcileReportsQueuedRestartAsNotReady(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.systemd.hold = true
	b.assign(b.redis("h1", "[Unit]\n"))
	if _, err := b.pass(); err != nil {
		t.Fatal(err)
	}
	if got := b.units[0]; got.Ready() || got.Hash != "h1" {
		t.Errorf("status is %+v, want the new hash and not ready", got)
	}
}

func TestReconcileReportsEvidence(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("assigned", "enable redis-1.service", "restart redis-1.service")
	for _, step := range []struct {
		state unitState
		want  string
	}{
		{unitState{Active: "activating", Sub: "auto-restart"}, "last words of redis-1.service"},
		{unitState{Active: "activating", Sub: "start"}, "last words of redis-1.service"}, // while it tries again
		{unitState{Active: "active", Sub: "running"}, ""},
		{unitState{Active: "activating", Sub: "start"}, ""},
		{unitState{Active: "failed", Sub: "failed"}, "last words of redis-1.service"},
	} {
		b.systemd.state["redis-1.service"] = step.state
		if err := b.r.pass(context.Background(), false); err != nil {
			t.Fatal(err)
		}
		if got := b.units[0].Message; got != step.want {
			t.Errorf("in %v the message is %q, want %q", step.state, got, step.want)
		}
	}
}

// TestReconcileReportsProgress checks that an image that is being fetched reports its progress in one line.
func TestReconcileReportsProgress(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.r.journal = func(context.Context, string) (string, error) { return "fetching\nfetching done=\"2 MiB\"", nil }
	const unit = "devctl-image-redis.service"
	b.assign(api.Assignment{Node: "data-1", Unit: unit, Text: "[Unit]\n", Hash: "h1"})
	b.expect("assigned", "enable "+unit, "restart "+unit)
	for state, want := range map[unitState]string{
		{Active: "activating", Sub: "start"}: `fetching done="2 MiB"`,
		{Active: "active", Sub: "exited"}:    "",
	} {
		b.systemd.state[unit] = state
		if err := b.r.pass(context.Background(), false); err != nil {
			t.Fatal(err)
		}
		if got := b.units[0].Message; got != want {
			t.Errorf("in %v the message is %q, want %q", state, got, want)
		}
	}
}

func TestReconcileNoSecretInWhatIsReported(t *testing.T) {
	t.Parallel()
	b := newBench(t)
	b.assign(b.redis("h1", "[Unit]\n"))
	b.expect("assigned", "enable redis-1.service", "restart redis-1.service")
	if all := fmt.Sprint(b.units, b.base) + b.read("agent", "units.json"); strings.Contains(all, "pw1") {
		t.Errorf("the password is in %s", all)
	}
}
