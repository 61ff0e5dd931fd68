package e2e

import (
	"fmt"
	"path"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/base/failures"
	"devctl/test/poll"
	"devctl/units"
)

// failingLoop gives a node a volume of PostgreSQL that cannot be opened. Only the log of the loop that tidies volumes shows that.
func failingLoop(t *testing.T, s *stack, host api.NodeStatus) {
	top := units.VolumeFolder(api.PostgresServer{Name: "broken", ID: "abcdefgh"}.Volume(1))
	docker(t, "exec", host.ID, "install", "-D", "/dev/null", top)

	poll.Within(t, failures.Lasting+2*time.Minute, "the status has the failure", func() error {
		st, err := s.ask(t)
		if _, found := st.Conditions.Find(host.Name, api.CodeLoopFailing); err == nil && !found {
			err = fmt.Errorf("its problems are %q", st.Problems)
		}
		return err
	})
	s.hasVerdict(t, api.VerdictDegraded, "cannot delete archived files", "devctl logs "+host.Name+" postgres-backups.service")

	docker(t, "exec", host.ID, "rm", "-r", path.Dir(top))
	s.hasVerdict(t, api.VerdictHealthy)
}
