// Package aftermath has the checks with which each test of a stack ends. They find what the test itself does not look
// for: a daemon that keeps failing, and data or a service that does not come back after a power cut.
package aftermath

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/poll"
)

// Stack is a running stack of any provider.
type Stack struct {
	// Devctl runs a command on the stack. It returns stdout, also with an error.
	Devctl func(args ...string) (string, error)
	// Restart stops all nodes at once and without a shutdown, and starts them again.
	Restart func()
	// Patience replaces poll.Limit, if it is set.
	Patience time.Duration
}

// Check reads the journals. If the stack has data, it then cuts the power, and reads them again.
func (s Stack) Check(t testing.TB) {
	t.Helper()
	s.ReadJournals(t)
	if s.CutPower(t) {
		s.ReadJournals(t)
	}
}

func (s Stack) until(t testing.TB, what string, check func() error) {
	t.Helper()
	poll.Within(t, cmp.Or(s.Patience, poll.Limit), what, check)
}

// ask runs a command that prints JSON.
func (s Stack) ask[T any](args ...string) (answer T, err error) {
	text, err := s.Devctl(append(args, "-o", "json")...)
	if text == "" { // `status` also fails if it has an answer
		return answer, errors.Join(err, fmt.Errorf("%s prints nothing", strings.Join(args, " ")))
	}
	err = json.Unmarshal([]byte(text), &answer)
	return answer, err
}

// awaitNodes returns the status once each node sends heartbeats.
func (s Stack) awaitNodes(t testing.TB) (st api.Status) {
	t.Helper()
	s.until(t, "all nodes run at the end of the test", func() (err error) {
		if st, err = s.ask[api.Status]("status"); err != nil {
			return err
		}
		if len(st.Nodes) == 0 || len(st.Missing) > 0 {
			return fmt.Errorf("%d nodes run, and the problems are %q", len(st.Nodes), st.Problems)
		}
		return nil
	})
	return st
}

// onNode returns the arguments that run a script as root on a node.
func onNode(node, script string) []string {
	return []string{"exec", node, "--", "sh", "-ec", script}
}
