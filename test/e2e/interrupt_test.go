package e2e

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"devctl/test/poll"
)

// moment is a point in the run of a command that a test can detect from outside.
type moment struct {
	command string
	name    string
	// engine reports whether pulumi runs at that moment. devctl deploys services without it.
	engine  bool
	reached func(*process) bool
}

// moments returns moments of an `up` that creates a stack with this number of nodes.
func moments(t *testing.T, s *stack, nodes int) []moment {
	exist := func(kind string, n int) func(*process) bool {
		return func(p *process) bool { return said(1, "Bringing up stack")(p) && s.count(t, kind) >= n }
	}
	return []moment{
		{"up", "the engine starts", true, said(1, "Bringing up stack")},
		{"up", "the network exists", true, exist("network", 1)},
		{"up", "the first node exists", true, exist("container", 1)},
		{"up", "all nodes exist", true, exist("container", nodes)},
		{"up", "services are deployed", false, said(1, "Deploying on stack")},
	}
}

// laterMoments returns moments of a `deploy` that changes Redis, and of a `destroy`.
func laterMoments(nodes int) []moment {
	return []moment{
		{"deploy", "it starts", false, said(1, "Deploying on stack")},
		{"deploy", "the first service is renewed", false, said(1, " is active")},
		{"destroy", "the engine starts", true, said(1, "Destroying stack")},
		{"destroy", "the first node is gone", true, said(1, ": removed")},
		{"destroy", "half of the nodes are gone", true, said(nodes/2, ": removed")},
	}
}

// said returns a check that devctl has printed the text at least n times.
func said(n int, text string) func(*process) bool {
	return func(p *process) bool { return strings.Count(p.said.String(), text) >= n }
}

// way is a way to interrupt a command at a moment. It also checks how the command exits.
type way struct {
	name      string
	interrupt func(p *process, m moment)
}

var ctrlC = way{"Ctrl-C", func(p *process, m moment) {
	p.signal(syscall.SIGINT)
	p.end(130, "next: ")
}}

func ways() []way {
	return []way{
		ctrlC,
		{"Ctrl-C twice", func(p *process, m moment) {
			p.signal(syscall.SIGINT)
			p.saysOrEnds("Ctrl-C again stops at once")
			p.signal(syscall.SIGINT)
			p.end(130, "next: ")
		}},
		{"kill -9 of devctl", func(p *process, m moment) {
			p.signal(syscall.SIGKILL)
			p.end(-1)
		}},
		{"kill -9 of the engine", func(p *process, m moment) {
			if m.engine {
				p.until("the engine runs", func() bool { return len(p.engines()) > 0 })
			}
			engines := p.engines()
			for _, pid := range engines {
				_ = syscall.Kill(pid, syscall.SIGKILL) // this fails if the engine has just exited, which p.end checks
			}
			switch {
			case m.engine:
				p.end(1, "pulumi was ended by a signal (killed)", "run the command again")
			case len(engines) > 0:
				p.t.Errorf("services are deployed with the engine %v:\n%s", engines, &p.said)
			default: // no engine runs
				p.end(0)
			}
		}},
		{"a closed terminal", func(p *process, m moment) {
			p.signal(syscall.SIGHUP)
			p.end(130, "next: ")
		}},
	}
}

// combination is an interruption and the command that must work after it.
type combination struct {
	moment
	way
	next string
}

func (c combination) String() string {
	return fmt.Sprintf("%s when %s, %s, then %s", c.command, c.moment.name, c.way.name, c.next)
}

// combinations combines moments with ways to interrupt a command. With soaking it uses all of them, and both up and
// destroy follow every moment and every way. Without soaking each moment has one way.
func combinations(moments []moment) []combination {
	var all []combination
	for i, m := range moments {
		for j, w := range ways() {
			if soaking() || i%len(ways()) == j {
				all = append(all, combination{m, w, []string{"destroy", "up"}[(i+j/2)%2]})
			}
		}
	}
	return all
}

// TestInterrupted interrupts up, deploy and destroy in five ways. A soak combines each way with ten moments.
// The next up or destroy must work without any unlocking or cleanup, and must leave no unknown resources.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	s := newStack(t, "e2eint", "198.18.94.0/24")
	s.lean(t)
	s.step(t, "one command at a time", oneAtATime)
	s.must(t, "up", "--yes")
	nodes := s.nodeCount(t)
	// Some commands need a new stack, the others a running one. Each test starts with what the previous test left.
	early, late := moments(t, s, nodes), laterMoments(nodes)
	if !soaking() { // the others repeat these with more nodes, and oneAtATime interrupts the deployment of an up
		early, late = early[:3], late[:4]
	}
	waiting := map[bool][]combination{false: combinations(early), true: combinations(late)}
	isUp := true
	for len(waiting[false])+len(waiting[true]) > 0 {
		if len(waiting[isUp]) == 0 {
			s.must(t, map[bool]string{false: "up", true: "destroy"}[isUp], "--yes")
			isUp = !isUp
		}
		c := waiting[isUp][0]
		waiting[isUp] = waiting[isUp][1:]
		passed := t.Run(c.String(), func(t *testing.T) {
			s.interrupt(t, c)
			isUp = c.next == "up"
		})
		if !passed {
			return // the stack is now in an unknown state
		}
	}
	if !isUp {
		s.must(t, "up", "--yes") // the test ends with the journals
	}
}

// interrupt interrupts a command and runs the next one.
func (s *stack) interrupt(t *testing.T, c combination) {
	args := []string{c.command, "--yes"}
	if c.command == "deploy" {
		s.changeRedis(t)
		args = append(args, "--verbose")
	}
	p := s.start(t, args...)
	p.until(c.moment.name, func() bool { return c.reached(p) })
	c.interrupt(p, c.moment)
	poll.Until(t, "the engine is gone with devctl", func() error { return s.noEngine() })
	s.allLabelled(t)
	left := s.containers(t)
	if c.next == "destroy" {
		s.must(t, "destroy", "--yes", "--no-backup") // the stack may lack its controllers
		s.nothingLeft(t)
		return
	}
	s.must(t, c.next, "--yes")
	s.healthy(t, s.nodeCount(t))
	if now := s.containers(t); c.way.name == ctrlC.name && slices.ContainsFunc(left, func(id string) bool { return !slices.Contains(now, id) }) {
		t.Errorf("up replaced healthy nodes: there are %v, were %v", now, left)
	}
	if supervisor := docker(t, "ps", "--quiet", "--filter", "label=devctl.stack="+s.name, "--filter", "label=devctl.role=supervisor"); supervisor == "" {
		t.Error("the stack has no supervisor after up")
	}
}

// changeRedis changes the spec so that a deploy restarts every Redis instance.
func (s *stack) changeRedis(t *testing.T) {
	t.Helper()
	from, to := "maxmemory: 64MiB", "maxmemory: 65MiB"
	if strings.Contains(s.read(t, s.specFile()), to) {
		from, to = to, from
	}
	s.editSpec(t, from, to)
}

// allLabelled waits until all Docker resources of the stack have its label, because devctl finds them by this label. It
// retries because Docker may still be removing some of them.
func (s *stack) allLabelled(t *testing.T) {
	t.Helper()
	poll.Until(t, "everything of the stack is found by its label", func() error {
		if lost := s.unlabelled(t); len(lost) > 0 {
			return fmt.Errorf("these are not: %v", lost)
		}
		return nil
	})
}

// unlabelled returns the Docker resources of the stack that do not have its label.
func (s *stack) unlabelled(t *testing.T) (lost []string) {
	t.Helper()
	cached := strings.Fields(docker(t, "volume", "ls", "--quiet", "--filter", "label=devctl.cache"))
	var volumes []string
	named := "name=devctl-" + s.name + "-"
	if ids := strings.Fields(docker(t, "ps", "--all", "--quiet", "--filter", named)); len(ids) > 0 {
		// Ignore errors, because a container may have been removed by now.
		mounted, _ := exec.Command("docker", append([]string{"inspect", "--format", "{{range .Mounts}}{{.Name}} {{end}}"}, ids...)...).Output()
		volumes = strings.Fields(string(mounted))
	}
	known := s.labelled(t)
	for kind, list := range map[string][]string{
		"container": strings.Fields(docker(t, "ps", "--all", "--quiet", "--filter", named)),
		"network":   strings.Fields(docker(t, "network", "ls", "--quiet", "--filter", "name=^devctl-"+s.name+"$")),
		"volume":    append(volumes, strings.Fields(docker(t, "volume", "ls", "--quiet", "--filter", named))...),
	} {
		for _, id := range list {
			backups := id == "devctl-"+s.name+"-backups" // backups outlive the stack
			if !slices.Contains(known, kind+" "+id) && !slices.Contains(cached, id) && !backups {
				lost = append(lost, kind+" "+id)
			}
		}
	}
	return lost
}

// nothingLeft checks that Docker and the state no longer contain the stack.
func (s *stack) nothingLeft(t *testing.T) {
	t.Helper()
	s.allLabelled(t)
	if left := s.labelled(t); len(left) > 0 {
		t.Errorf("destroy left %v", left)
	}
	err := filepath.WalkDir(filepath.Join(s.home, "state"), func(path string, d os.DirEntry, err error) error {
		kept := strings.Contains(path, "/history/") || strings.Contains(path, "/backups/") || strings.HasSuffix(path, ".bak")
		if err == nil && !d.IsDir() && strings.Contains(path, s.name) && !kept {
			t.Errorf("destroy left %s", path)
		}
		return err
	})
	if err != nil && !os.IsNotExist(err) {
		t.Error(err)
	}
}

// count returns the number of the stack's containers or networks in Docker.
func (s *stack) count(t *testing.T, kind string) int {
	t.Helper()
	list := map[string][]string{"container": {"ps", "--all", "--quiet"}, "network": {"network", "ls", "--quiet"}}[kind]
	return len(strings.Fields(docker(t, append(list, "--filter", "label=devctl.stack="+s.name)...)))
}

// containers returns the sorted container IDs of the stack's nodes.
func (s *stack) containers(t *testing.T) []string {
	t.Helper()
	ids := strings.Fields(docker(t, "ps", "--all", "--quiet", "--filter", "label=devctl.stack="+s.name, "--filter", "label=devctl.node"))
	slices.Sort(ids)
	return ids
}

// noEngine returns an error while pulumi runs for the stack.
func (s *stack) noEngine() error {
	processes, err := filepath.Glob("/proc/[0-9]*/environ")
	if err != nil {
		return err
	}
	for _, path := range processes {
		// A process that has exited has no environment.
		environ, _ := os.ReadFile(path)
		if bytes.Contains(environ, []byte("PULUMI_HOME="+s.home)) {
			return &os.PathError{Op: "look for the engine", Path: path, Err: os.ErrExist}
		}
	}
	return nil
}
