package rehearsal

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/network"
)

// development deploys a Compose file for a laptop. Its fallback and .env must not reach the cloud, nor strangers its database port.
func (s *scenario) development() {
	laptop := strings.NewReplacer(
		"  web:\n", "  web:\n    environment: {COLOUR: '${COLOUR:-grey}', SECRET_KEY: '${SECRET_KEY:-dev}'}\n",
		"  store:\n", "  store:\n    ports: ['3306:8080']\n",
	)
	s.Write("stacks/compose.yaml", laptop.Replace(s.compose))
	s.Write("stacks/.env", "COLOUR=pink\n")
	s.Write("stacks/.env."+lab.Stack, "")
	_, err := s.Try("up")
	for _, want := range []string{"COLOUR", ".env." + lab.Stack, "SECRET_KEY", "secrets set"} {
		if !strings.Contains(fmt.Sprint(err), want) {
			s.T.Fatalf("up does not refuse the file with %q: %v", want, err)
		}
	}

	s.Write("stacks/.env."+lab.Stack, "COLOUR=green\n")
	importSecrets(s.Lab, "SECRET_KEY=only-for-the-cloud\n")
	s.Devctl("up")
	s.Until("the stack's own value", func() error { return checkPage(s.Lab, "/", "web-1 green\n") })
	s.Until("the port for the spec's clients", func() error { return checkPageAt(s.Lab, 3306, "/note", value) })

	stranger := dialer(network.API)
	stranger.Timeout = time.Second
	if _, err := stranger.Dial("tcp", net.JoinHostPort(readOutputs(s.Lab).Endpoint.Address, "3306")); !os.IsTimeout(err) {
		s.T.Errorf("the database's port is not closed for strangers: %v", err)
	}

	s.Write("stacks/compose.yaml", s.compose)
	s.Check(os.Remove(filepath.Join(s.Dir, "stacks/.env")))
	s.Devctl("up")
	s.waitHealthy()
}
