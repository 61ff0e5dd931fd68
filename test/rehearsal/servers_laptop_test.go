package rehearsal

import (
	"regexp"
	"slices"
	"strings"
	"syscall"

	"devctl/test/rehearsal/lab"
	"devctl/units"
)

// describeRunning changes when a container or one of devctl's main units restarts.
const describeRunning = `podman ps --format '{{.Names}} {{.StartedAt}}' --filter status=running | sort
systemctl show --property=InvocationID ` + units.AgentName + " " + units.ControllerName

var nextCommand = regexp.MustCompile(`(?m)^next: (?:.* then )?\S*devctl (-s prod stack import --from-servers)`)

// loseLaptop continues on a machine that only has the project, SSH and the passphrase. The first laptop then turns up
// again, and runs the other steps.
func (s *shop) loseLaptop() {
	passphrase := s.Devctl("stack", "passphrase", "-s", "prod")
	s.must("backup", "create")
	before := s.Sh(s.nodes["main-1"], describeRunning)
	first := s.Env
	second := append(slices.Clone(first), "DEVCTL_HOME="+s.T.TempDir())
	defer func() { s.Env = first }()

	s.Env = second
	for _, command := range []string{"up", "deploy"} {
		said, err := s.run(command)
		s.wantRefusal(said, err, "this machine has no state", "stack import --from-servers")
	}
	said, err := s.run("status")
	s.wantRefusal(said, err, "this machine has no state")
	s.runNext(said, passphrase)
	s.must("backup", "check")

	// A change of the ports leaves the first laptop with an older state, and restarts nothing.
	s.set("apiCidrs", []string{"0.0.0.0/1", "128.0.0.0/1"})
	defer s.set("apiCidrs", nil)
	s.whileUpRuns(func() {
		s.Env = first
		said, err := s.run("up")
		s.wantRefusal(said, err, "is being changed by", "devctl up")
	})
	s.set("apiCidrs", nil)
	said, err = s.run("up")
	s.wantRefusal(said, err, "older state")
	s.runNext(said, "")
	s.must("up")

	// A new passphrase locks the other laptop out, until it gets that one.
	passphrase = s.Devctl("stack", "passphrase", "--rotate", "--yes", "-s", "prod")
	s.Env = second
	said, err = s.run("up")
	s.wantRefusal(said, err, "stack import --from-servers")
	s.runNext("next: devctl -s prod stack import --from-servers", passphrase)
	s.must("preview")
	s.must("backup", "check")
	s.Env = first
	s.must("up")
	if changed := changedLines(before, s.Sh(s.nodes["main-1"], describeRunning)); len(changed) > 0 {
		s.T.Errorf("these have restarted: %q", changed)
	}
}

// runNext runs the command that a message names as the next step.
func (s *shop) runNext(said, stdin string) {
	s.T.Helper()
	next := nextCommand.FindStringSubmatch(said)
	if next == nil {
		s.T.Fatal("the message names no command that fetches the state")
	}
	cmd := s.Command(strings.Fields(next[1])...)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(stdin), s.T.Output(), s.T.Output()
	s.Check(cmd.Run())
}

// whileUpRuns stops an up as soon as it has the lock, and lets it finish after meanwhile.
func (s *shop) whileUpRuns(meanwhile func()) {
	args := []string{"up", "-s", "prod"}
	if lab.Holds() {
		args = append(args, "--new-build")
	}
	cmd := s.Command(args...)
	cmd.Stdout = s.T.Output()
	cmd.Stderr = cmd.Stdout
	s.Check(cmd.Start())
	s.Until("the lock", func() error {
		_, err := s.nodes["main-1"].Sh("test -s /run/devctl-state.lock")
		return err
	})
	s.Check(cmd.Process.Signal(syscall.SIGSTOP))
	meanwhile()
	s.Check(cmd.Process.Signal(syscall.SIGCONT))
	s.Check(cmd.Wait())
}
