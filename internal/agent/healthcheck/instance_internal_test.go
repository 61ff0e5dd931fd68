package healthcheck

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/jsonfile"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/units"
)

const unit = "app-web-1.service"

// runtimeScript stands in for crun. It runs the file check in its directory, and counts that in the file checks.
const runtimeScript = `#!/bin/sh
cd "${0%/*}"
[ "$1" = exec ] || exec kill -KILL "$(cat pid)"
cp "$3" process; echo >>checks
setsid sh ./check & echo $! >"$5"; wait $!
`

// lab is a node with one container: a process in its own network, below one with the arguments of conmon.
type lab struct {
	*testing.T
	node     Node
	dir      string
	monitor  *exec.Cmd
	log      []string
	stopping bool
	filling  bool
}

func newNode(t *testing.T, s api.Service) *lab {
	l := &lab{T: t, dir: t.TempDir()}
	l.node = Node{
		services: l.dir,
		records:  filepath.Join(l.dir, "records"),
		write:    func(_, line string) { l.log = append(l.log, line) },
		stops:    func(context.Context, string) bool { return l.stopping },
		fills:    func(string, []string) bool { return l.filling },
	}
	l.write(filepath.Join(unit, units.HealthFile), units.HealthFiles(s, nil, unit)[0].Content)
	return l
}

// newLab starts a container that runs a script.
func newLab(t *testing.T, s api.Service, script string) *lab {
	l := newNode(t, s)
	l.write("config.json", `{"process": {"terminal": true, "user": {"uid": 7}, "args": ["server"], "env": ["A=b"]}}`)
	l.write("container", "echo $$ >pid.new; mv pid.new pid; "+script)
	runtime := filepath.Join(l.dir, "crun")
	l.must(program.Write(runtime, runtimeScript))

	l.monitor = exec.Command("sh", "-c", "unshare --map-root-user --net sh container; true",
		"conmon", "-c", "abc", "-r", runtime, "-b", l.dir, "-p", filepath.Join(l.dir, "pid"))
	l.monitor.Dir = l.dir
	l.monitor.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	l.must(l.monitor.Start())
	go func() { _ = l.monitor.Wait() }()
	t.Cleanup(func() { _ = syscall.Kill(-l.monitor.Process.Pid, syscall.SIGKILL) }) // it may have ended

	poll.Until(t, "the container runs", func() error {
		_, err := readPID(filepath.Join(l.dir, "pid"))
		return err
	})
	return l
}

const idle = "exec sleep 1000"

func (l *lab) must(err error) {
	l.Helper()
	if err != nil {
		l.Fatal(err)
	}
}

func (l *lab) write(name, text string) {
	l.Helper()
	file := filepath.Join(l.dir, name)
	l.must(errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)))
}

func (l *lab) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(l.dir, name))
	return string(text)
}

func (l *lab) run(work func(*instance, context.Context) error) error {
	return l.node.run(l.Context(), unit, strconv.Itoa(l.monitor.Process.Pid), work)
}

// check runs a script as the next check, and returns whether the container has ended.
func (l *lab) check(script string) (ended bool) {
	l.Helper()
	l.write("check", script)
	err := l.run((*instance).checkIfDue)
	if !errors.Is(err, errEnded) {
		l.must(err)
	}
	return err != nil
}

// service returns one whose checks are always due.
func service(retries int) api.Service {
	return api.Service{Health: &api.HealthCheck{Command: []string{"probe"}, Interval: time.Nanosecond, Timeout: time.Minute, Retries: retries}}
}

func TestFailuresInARowKill(t *testing.T) {
	t.Parallel()
	l := newLab(t, service(2), idle)
	const fails = "echo no; echo database >&2; exit 3"
	for i, script := range []string{"true", fails, "true", fails} {
		if l.check(script) {
			t.Fatalf("check %d has killed the container", i+1)
		}
	}
	if !l.check(fails) {
		t.Fatal("the second failure in a row has not killed the container")
	}

	const line = "the health check failed: exit status 3: no database"
	if want := []string{line, line}; !slices.Equal(l.log, want) {
		t.Errorf("the log has %q, want %q", l.log, want)
	}
	if first, second := l.node.End(unit), l.node.End(unit); first != 2 || second != 0 {
		t.Errorf("its end is due to %d failures, and the next one to %d", first, second)
	}
}

func TestCheckIsLikeTheProgram(t *testing.T) {
	t.Parallel()
	s := service(1)
	s.Health.Command = []string{"sh", "-c", "a; test ${secret:other} = 100%{"}
	if content := units.HealthFiles(s, nil, unit)[0].Content; strings.Contains(content, "${") {
		t.Errorf("the agent would fill a secret into %s", content)
	}

	l := newLab(t, s, idle)
	l.check("true")
	const want = `{"args":["sh","-c","a; test ${secret:other} = 100%{"],"env":["A=b"],"user":{"uid":7}}`
	if got := l.read("process"); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestHangingCheckIsKilledWithItsChildren(t *testing.T) {
	t.Parallel()
	s := service(2)
	s.Health.Timeout = time.Second
	l := newLab(t, s, idle)
	const hangs = "sleep 1000 & echo $! >child; wait"
	if l.check(hangs) || !l.check(hangs) {
		t.Errorf("the second check must kill the container: %q", l.log)
	}

	poll.Until(t, "the check's child has ended", func() error {
		if stat, _ := os.ReadFile("/proc/" + strings.TrimSpace(l.read("child")) + "/cmdline"); strings.HasPrefix(string(stat), "sleep") {
			return errors.New("it runs")
		}
		return nil
	})
}

func TestFirstPassEndsStartPeriod(t *testing.T) {
	t.Parallel()
	s := service(1)
	s.Health.StartPeriod = time.Hour
	l := newLab(t, s, idle)
	l.write("check", "true")
	l.must(l.run((*instance).await))
	if !l.check("false") {
		t.Error("it still runs")
	}
}

func TestFailuresThatDoNotKill(t *testing.T) {
	t.Parallel()
	t.Run("while a database loads its first dump", func(t *testing.T) {
		t.Parallel()
		l := newLab(t, service(1), idle)
		l.filling = true
		if l.check("false") {
			t.Error("it was killed")
		}
	})

	t.Run("during a backup", func(t *testing.T) {
		t.Parallel()
		l := newLab(t, service(1), idle)
		pauses := fmt.Sprintf(`kill -STOP %d; until grep -q ") T" /proc/%[1]d/stat; do :; done; false`, l.monitor.Process.Pid)
		if l.check(pauses) || l.check("false") || l.read("checks") != "\n" {
			t.Errorf("it was killed, or checked while paused: %q", l.log)
		}
	})

	t.Run("while it stops", func(t *testing.T) {
		t.Parallel()
		l := newLab(t, service(1), idle)
		l.stopping = true
		if l.check("false") {
			t.Error("it was killed")
		}
	})

	t.Run("of the previous container", func(t *testing.T) {
		t.Parallel()
		l := newLab(t, service(2), idle)
		l.check("true")
		l.must(jsonfile.Write(l.node.recordFile(unit), record{Container: "old", Failures: 1}))
		if l.check("false") {
			t.Error("it was killed")
		}
	})

	t.Run("if the check cannot run", func(t *testing.T) {
		t.Parallel()
		l := newLab(t, service(1), idle)
		l.must(os.Remove(filepath.Join(l.dir, "crun")))
		err := l.run((*instance).checkIfDue)
		if !errors.Is(err, os.ErrNotExist) || len(l.log) != 1 || l.node.record(unit) != (record{}) {
			t.Errorf("it returns %v, logs %q and stores %+v", err, l.log, l.node.record(unit))
		}
	})
}

func TestFirstStart(t *testing.T) {
	t.Parallel()
	const passesFifth = `[ "$(wc -l <checks)" -ge 5 ]`
	for name, c := range map[string]struct {
		change func(*api.Service)
		check  string
		want   error
	}{
		"failures kill":            {func(*api.Service) {}, passesFifth, errEnded},
		"one counts per interval":  {func(s *api.Service) { s.Health.Interval = time.Hour }, passesFifth, nil},
		"not in the start period":  {func(s *api.Service) { s.Health.StartPeriod = time.Hour }, passesFifth, nil},
		"not with a volume":        {func(s *api.Service) { s.Volumes = []api.Volume{{Name: "data"}} }, passesFifth, nil},
		"not if the check is slow": {func(s *api.Service) { s.Health.Timeout = 300 * time.Millisecond }, passesFifth + " || sleep 1000", nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := service(2)
			c.change(&s)
			l := newLab(t, s, idle)
			l.write("check", c.check)
			if err := l.run((*instance).await); !errors.Is(err, c.want) {
				t.Errorf("got %v, want %v: %q", err, c.want, l.log)
			}
		})
	}
}

// TestFirstCheckAwaitsListener has a server like RabbitMQ, which an early check would harm. Only its port can start the check.
func TestFirstCheckAwaitsListener(t *testing.T) {
	t.Parallel()
	s := service(1)
	s.Health.Interval = time.Hour
	s.Health.StartInterval = time.Hour
	l := newLab(t, s, `systemd-socket-activate --listen=4369 true & sleep 0.5; touch prepared; exec systemd-socket-activate --listen=5672 true`)
	l.write("check", "test -e prepared")

	l.must(l.run((*instance).await))
	if checks := strings.Count(l.read("checks"), "\n"); checks != 1 {
		t.Errorf("it was checked %d times", checks)
	}
}

func TestCrashEndsTheWait(t *testing.T) {
	t.Parallel()
	s := service(1)
	s.Health.Interval = time.Hour
	l := newLab(t, s, idle)
	l.write("check", `kill "$(cat pid)"; false`)
	if err := l.run((*instance).await); !errors.Is(err, errEnded) || l.node.End(unit) != 0 || len(l.log) > 0 {
		t.Errorf("it returns %v, and logs %q", err, l.log)
	}
}

func TestPace(t *testing.T) {
	t.Parallel()
	usual := api.HealthCheck{Interval: time.Minute}
	own := api.HealthCheck{Interval: time.Second, StartPeriod: time.Minute, StartInterval: 3 * time.Second}
	server := units.Health{HealthCheck: usual, HasPorts: true}
	for name, c := range map[string]struct {
		health      units.Health
		listens     bool
		age, took   time.Duration
		first, next time.Duration
	}{
		"a worker":           {health: units.Health{HealthCheck: usual}, next: minPause},
		"a slow check":       {health: units.Health{HealthCheck: usual}, took: 80 * time.Millisecond, next: 80 * time.Millisecond},
		"a slow start":       {health: units.Health{HealthCheck: usual}, age: time.Minute, next: maxPause},
		"a closed port":      {health: server, first: 5 * time.Second, next: maxPause},
		"an open port":       {health: server, listens: true, first: 5 * time.Second, next: minPause},
		"a database":         {health: units.Health{HealthCheck: usual, HasPorts: true, HasVolumes: true}, first: 30 * time.Second, next: maxPause},
		"start_interval":     {health: units.Health{HealthCheck: own}, listens: true, first: 3 * time.Second, next: 3 * time.Second},
		"after start_period": {health: units.Health{HealthCheck: own}, age: time.Hour, first: 3 * time.Second, next: time.Second},
	} {
		started := time.Now()
		p := pace{health: c.health, started: started, changed: started, listens: c.listens}
		if first, next := p.first(), p.after(c.took, started.Add(c.age)); first != c.first || next != c.next {
			t.Errorf("%s: the checks come after %s and %s, want %s and %s", name, first, next, c.first, c.next)
		}
	}
}
