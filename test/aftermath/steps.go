package aftermath

import (
	"testing"
	"time"

	"devctl/api"
)

// recoveryTime is how long a stack gets after a failed step.
const recoveryTime = time.Minute

// Steps runs the subtests that share a stack, so that one run finds more than one fault.
type Steps struct {
	cutShort bool // the last step has not reached its end
}

// Run runs a step, and reports whether it has passed, and whether later steps can run. They can if it has reached its end.
// Otherwise the stack must work. The second step in a row that is cut short ends the test, because it probably needs the first.
func (s *Steps) Run(t *testing.T, name string, stack Stack, step func(*testing.T)) (passed, continues bool) {
	t.Helper()
	ended := false
	passed = t.Run(name, func(t *testing.T) {
		step(t)
		ended = true
	})

	afterAnother := s.cutShort
	s.cutShort = !passed && !ended
	return passed, !s.cutShort || !afterAnother && stack.recovers()
}

// recovers reports whether the stack works soon.
func (s Stack) recovers() bool {
	for end := time.Now().Add(recoveryTime); time.Now().Before(end); time.Sleep(2 * time.Second) {
		if st, err := s.ask[api.Status]("status"); err == nil && st.Works() {
			return true
		}
	}
	return false
}
