package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"devctl/test/aftermath"
)

// progress is how far the test of a stack is. All copies of the stack share it.
type progress struct {
	steps    aftermath.Steps
	hasRun   atomic.Bool // `up` has succeeded
	powerCut bool
	finished bool
}

// finish reads the journals, and cuts the power if the stack has data. It runs when the test ends. A test calls it earlier
// if it destroys its stack at the end, breaks it for good, or stops a server that the stack needs.
func (s *stack) finish(t *testing.T) {
	t.Helper()
	done := s.progress.finished
	s.progress.finished = true
	switch {
	case done, t.Failed():
	case s.progress.powerCut:
		s.aftermath(t).ReadJournals(t)
	default:
		s.aftermath(t).Check(t)
	}
}

// cutPower takes the power cut out of finish, for a test that later fills its databases, or moves them to a disk in memory.
func (s *stack) cutPower(t *testing.T) {
	t.Helper()
	s.progress.powerCut = s.aftermath(t).CutPower(t)
}

// finishAtTheEnd is finish for a cleanup.
func (s *stack) finishAtTheEnd(t *testing.T) {
	t.Helper()
	switch {
	case s.progress.finished, t.Failed(), t.Skipped():
	case len(s.runningIDs()) > 0:
		s.finish(t)
	case s.progress.hasRun.Load():
		t.Error("the stack is gone, and its journals are unread: call finish before the last destroy")
	}
}

func (s *stack) aftermath(t *testing.T) aftermath.Stack {
	return aftermath.Stack{
		Devctl: func(args ...string) (string, error) {
			r := s.run(t, args...)
			if r.code != 0 {
				return r.stdout, fmt.Errorf("devctl %s: exit %d: %s", args[0], r.code, brief(r.stderr+r.stdout))
			}
			return r.stdout, nil
		},
		Restart: func() { s.restartAll(t) },
	}
}

// restartAll kills the supervisor too, or it would start the first nodes while others still run.
func (s *stack) restartAll(t *testing.T) {
	t.Helper()
	all := s.runningIDs()
	for _, command := range [][]string{
		append([]string{"kill"}, s.runningIDs("--filter", "label=devctl.role=supervisor")...),
		append([]string{"kill"}, s.runningIDs("--filter", "label=devctl.node")...),
		append([]string{"start"}, all...),
	} {
		if len(command) == 1 { // not every stack has a supervisor
			continue
		}
		if out, err := s.ownDocker(command...).CombinedOutput(); err != nil {
			t.Fatalf("docker %s: %v\n%s", command[0], err, out)
		}
	}
}

// runningIDs returns the IDs of the stack's running containers.
func (s *stack) runningIDs(flags ...string) []string {
	list := []string{"ps", "--quiet", "--filter", "label=devctl.stack=" + s.name}
	out, _ := s.ownDocker(append(list, flags...)...).Output() // without Docker, there are none
	return strings.Fields(string(out))
}

// ownDocker returns a command for the stack's Docker, which need not be that of this machine.
func (s *stack) ownDocker(args ...string) *exec.Cmd {
	cmd := exec.Command("docker", args...)
	cmd.Env = append(os.Environ(), s.env...)
	return cmd
}
