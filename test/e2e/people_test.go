package e2e

import (
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"
)

// oneAtATime checks that devctl refuses other changes while an up runs, and names the user who runs it. If that user
// interrupts it while services are deployed, the machines must still heal by themselves.
func oneAtATime(t *testing.T, s *stack) {
	who, err := user.Current()
	if err != nil {
		t.Fatal(err)
	}
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	up := s.start(t, "up", "--yes", "--verbose")
	begun := time.Now()
	refusal := regexp.MustCompile(fmt.Sprintf(`error: stack %q is being changed by process %d of %s on %s since (\S+) \(devctl up\); wait for it`,
		s.name, up.cmd.Process.Pid, regexp.QuoteMeta(who.Username), regexp.QuoteMeta(host)))
	refused := func(args ...string) {
		t.Helper()
		r := s.run(t, args...)
		said := refusal.FindStringSubmatch(r.stderr)
		if r.code != 1 || said == nil {
			t.Fatalf("%v during an up: exit %d, want 1 and %s:\n%s\nthe up said:\n%s", args, r.code, refusal, r.stderr, &up.said)
		}
		if since, err := time.Parse(time.RFC3339, said[1]); err != nil || since.Before(begun.Add(-time.Second)) || since.After(time.Now()) {
			t.Errorf("the up that began at %v is said to run since %s", begun, said[1])
		}
	}
	exist := moments(t, s, s.nodeCount(t))[2]
	up.until(exist.name, func() bool { return exist.reached(up) })
	refused("destroy", "--yes")
	// While a node does not respond, the deployment cannot end before the interrupt.
	up.until("data-1 is ready", func() bool { return said(1, "data-1: ready")(up) })
	silent := "devctl-" + s.name + "-data-1"
	pause(t, silent)
	up.until("services are deployed", func() bool { return said(1, "Deploying on stack")(up) })
	refused("up", "--yes")
	up.signal(syscall.SIGINT)
	up.end(130, "next: ")
	docker(t, "unpause", silent)
	supervisor := docker(t, "ps", "--quiet", "--filter", "label=devctl.stack="+s.name, "--filter", "label=devctl.role=supervisor")
	if supervisor == "" {
		t.Errorf("there is no supervisor after an interrupt while services were deployed:\n%s", &up.said)
	}
}

// destroyAsksForTheName checks on a real terminal that destroy only continues after the right answer.
func destroyAsksForTheName(t *testing.T, s *stack) {
	before, nodes := s.labelled(t), len(s.containers(t))
	slices.Sort(before)
	const question = "Type the stack's name to continue: "
	wrong := func(answer string) string { return fmt.Sprintf("%q is not %q: nothing was changed", answer, s.name) }
	for keys, told := range map[string]string{
		"another\r":          wrong("another"),
		"y\r":                wrong("y"),
		"\r":                 wrong(""),
		"\x03":               "nothing was changed", // Ctrl-C
		s.name[:4] + "\x03":  "nothing was changed",
		"\x04":               "no answer: nothing was changed", // Ctrl-D
		s.name + "\x7fx\r":   wrong(s.name[:len(s.name)-1] + "x"),
		s.name + " please\r": wrong(s.name + " please"),
	} {
		p := s.startOnTerminal(t, "destroy")
		p.until("it asks", func() bool { return said(1, question)(p) })
		p.types(keys)
		p.end(130, fmt.Sprintf("This removes stack %s and all its data: %d nodes on local.", s.name, nodes), "cancelled: ", told)
		now := s.labelled(t)
		if slices.Sort(now); !slices.Equal(before, now) {
			t.Fatalf("after the answer %q there are %v, were %v", keys, now, before)
		}
	}
	if r, want := s.run(t, "destroy"), "there is no terminal: use --yes"; r.code != 2 || !strings.Contains(r.stderr, want) {
		t.Errorf("destroy without a terminal: exit %d, want 2 and %q:\n%s", r.code, want, r.stderr)
	}
	s.healthy(t, nodes)

	p := s.startOnTerminal(t, "destroy")
	p.until("it asks", func() bool { return said(1, question)(p) })
	p.types(s.name + "\r")
	p.end(0, "Removed stack "+s.name)
	s.nothingLeft(t)
}

// destroyWithoutStateAndSpec destroys a stack that only Docker knows. One of its nodes is stopped and one is paused.
func destroyWithoutStateAndSpec(t *testing.T, s *stack) {
	st := s.complete(t)
	pause(t, node(t, st, "worker-1").ID)
	docker(t, "stop", "--time", "0", node(t, st, "main-1").ID)
	for _, path := range []string{filepath.Join(s.home, "state"), filepath.Join(s.dir, s.specFile())} {
		if err := os.RemoveAll(path); err != nil {
			t.Fatal(err)
		}
	}
	r := s.must(t, "destroy", "--yes", "--no-backup")
	want := "Removing resources of stack " + s.name + " that are not in its state: "
	if !strings.Contains(r.stderr, want) {
		t.Errorf("destroy does not say %q:\n%s", want, r.stderr)
	}
	s.nothingLeft(t)
}
