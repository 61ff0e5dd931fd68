package rehearsal

import (
	"strings"

	"devctl/api"
	"devctl/test/poll"
)

// chaos crashes the worker that has the endpoint. The node with the volume must not end.
func (s *scenario) chaos() {
	victim, kept := s.node(s.waitHealthy().Endpoint.Holder), s.volumeNode()
	var plan api.ChaosPlan
	poll.Until(s.T, "a plan", func() (err error) {
		plan, err = ask[api.ChaosPlan](s.Lab, "chaos", "node")
		return err
	})
	if why := strings.Join(plan.Only(api.ScopeNode, kept).Reasons(), "; "); !strings.Contains(why, "the last copy of volume notes") {
		s.T.Errorf("the refusals for %s are %q", kept, why)
	}
	var report string
	ended := make(chan error, 1)
	go func() {
		var err error
		report, err = s.Try("chaos", "node", victim.Name, "--run", "--down=20s")
		ended <- err
	}()
	poll.Until(s.T, "the reboot of "+victim.Name, func() error {
		if len(ended) > 0 {
			s.T.Fatalf("the command has ended before the reboot: %v", <-ended)
		}
		return s.FinishReboot(victim.ID)
	})
	s.Check(<-ended)
	s.T.Log(report)
	if strings.Contains(report, "fails without a fault") || !hasMachine(s.waitHealthy(), victim.ID) {
		s.T.Errorf("a probe was skipped, or the machine %s has not returned", victim.ID)
	}
}
