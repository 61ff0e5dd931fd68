package e2e

import (
	"fmt"
	"testing"

	"devctl/api"
	"devctl/test/knot"
)

// roundRobinDNS runs examples/dns with a name server outside the stack.
func roundRobinDNS(t *testing.T, s *stack) {
	const name = "www.test"
	server := knot.Start(t, s.address(1))
	s.copyExample(t, "dns")
	s.write(t, "stacks/tsig.key", knot.Key+"\n")
	s.write(t, "stacks/.env", fmt.Sprintf("DEBIAN_IMAGE=%s\nDNS_SERVER=%s\nDNS_PORT=%s\nDNS_ZONE=test\nDNS_NAME=%s\n",
		newestImage(t, "localhost/devctl/base"), server.Host, server.Port, name))
	s.must(t, "deploy")
	st := s.complete(t)
	one, two := node(t, st, "worker-1"), node(t, st, "worker-2")
	server.Await(t, name, one.Address, two.Address)

	server.Load(t, fmt.Sprintf("www A %s\n_up.www TXT %s\n_up.www TXT %s\n", s.address(23), one.Address, two.Address))
	server.Await(t, name, one.Address, two.Address) // without an event

	s.must(t, "service", "mark", "web", "down")
	s.prints(t, "keeps its records", "logs", "dns")
	server.Await(t, name, two.Address)
	s.must(t, "service", "mark", "web", "auto")
	server.Await(t, name, one.Address, two.Address)

	s.waitStatus(t, "no run would hang with its worker", func(st api.Status) error {
		for _, service := range st.Services {
			if service.Running != nil {
				return fmt.Errorf("%s runs", service.Name)
			}
		}
		return nil
	})
	pause(t, two.ID)
	server.Await(t, name, one.Address)
	docker(t, "unpause", two.ID)
	server.Await(t, name, one.Address, two.Address)
	s.complete(t)
}
