package aftermath

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
)

// CutPower writes a mark into each volume and database, and restarts all nodes. The stack must then become as healthy as
// it was, without a command, and have each mark. It reports whether the stack has data; otherwise it does nothing.
func (s Stack) CutPower(t testing.TB) bool {
	t.Helper()
	marks := s.marks(t)
	if len(marks) == 0 {
		return false
	}
	for _, m := range marks {
		s.await(t, "a mark is in "+m.place, m.write, "")
	}

	before := s.awaitNodes(t)
	s.Restart()
	restarted := time.Now()
	s.until(t, "the stack is healthy after a power cut", func() error {
		now, err := s.ask[api.Status]("status")
		if err != nil {
			return err
		}
		return checkReturned(before, now, restarted)
	})
	t.Logf("the stack is healthy %v after a power cut", time.Since(restarted).Round(time.Second))

	for _, m := range marks {
		s.await(t, m.place+" has its data after a power cut", m.read, markText)
		s.await(t, "the mark is gone from "+m.place, m.remove, "")
	}
	return true
}

// await repeats a command until it succeeds and prints a text.
func (s Stack) await(t testing.TB, what string, command []string, want string) {
	t.Helper()
	s.until(t, what, func() error {
		got, err := s.Devctl(command...)
		if err == nil && !strings.Contains(got, want) {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return err
	})
}

// traces are the conditions that a power cut leaves for minutes, because it moves the address and interrupts jobs.
var traces = []api.Code{api.CodeEndpointFlapping, api.CodeBackupFailed, api.CodeBackupIncomplete, api.CodeTaskFailed}

// checkReturned returns an error unless the same machines have reported since their restart, and nothing new is wrong. What the
// test has left broken may stay so.
func checkReturned(before, now api.Status, restarted time.Time) error {
	for _, was := range before.Nodes {
		isBack := func(n api.NodeStatus) bool { return n.ID == was.ID && n.LastHeartbeat.After(restarted) }
		if !was.Spare && !slices.ContainsFunc(now.Nodes, isBack) {
			return fmt.Errorf("%s is not back", was.Name)
		}
	}

	var added api.Conditions
	for _, c := range now.Conditions {
		_, old := before.Conditions.Find(c.Subject, c.Code)
		if !old && c.Severity != api.SeverityNote && !slices.Contains(traces, c.Code) {
			added = append(added, c)
		}
	}
	if len(added) > 0 {
		return fmt.Errorf("the new problems are %q", added.Sentences())
	}

	for _, was := range before.Services {
		lacks := func(s api.ServiceStatus) bool { return s.Name == was.Name && s.Ready < min(was.Ready, s.Instances) }
		if slices.ContainsFunc(now.Services, lacks) {
			return fmt.Errorf("service %s had %d ready instances, and has fewer", was.Name, was.Ready)
		}
	}
	return nil
}
