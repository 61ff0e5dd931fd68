// Package knot runs the DNS server Knot, with the zone "test".
package knot

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/miekg/dns"

	"devctl/test/poll"
	"devctl/test/program"
)

const secret = "b25seSBmb3IgdGVzdHMsIG9ubHkgZm9yIHRlc3RzISE="

// Key may update and transfer the zone. It has the format of knsupdate.
const Key = "hmac-sha256:updates:" + secret

const config = `server:
  listen: %s@%s
  rundir: %[3]s
database:
  storage: %[3]s
key:
  - id: updates
    algorithm: hmac-sha256
    secret: ` + secret + `
acl:
  - id: updates
    key: updates
    action: [update, transfer]
zone:
  - domain: test
    file: %[3]s/test.zone
    journal-content: none
    acl: updates
`

// Server is a name server at an address of this machine.
type Server struct {
	Host, Port string
	process    *exec.Cmd
}

// Start starts a server with an empty zone, at a free port.
func Start(t *testing.T, host string) *Server {
	t.Helper()
	s := &Server{Host: host}
	_, s.Port, _ = net.SplitHostPort(program.FreeAddress(t, host))
	s.Load(t, "")
	return s
}

// Address returns host:port.
func (s *Server) Address() string { return net.JoinHostPort(s.Host, s.Port) }

// Load starts the server again, with these lines in its zone.
func (s *Server) Load(t *testing.T, records string) {
	t.Helper()
	s.Stop()
	dir, err := os.MkdirTemp("", "knot") // the path of its socket must be short
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	for name, text := range map[string]string{
		"knot.conf": fmt.Sprintf(config, s.Host, s.Port, dir),
		"test.zone": "$TTL 1\n@ SOA ns admin 1 60 60 60 1\n@ NS ns\nns A 127.0.0.1\n" + records,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	s.process = program.Start(t, "/usr/sbin/knotd", "--config", filepath.Join(dir, "knot.conf"))
	s.Await(t, "ns.test", "127.0.0.1")
}

// Stop kills the server.
func (s *Server) Stop() {
	if s.process != nil {
		program.Kill(s.process)
	}
}

// Await waits until a name has exactly these addresses.
func (s *Server) Await(t *testing.T, name string, want ...string) {
	t.Helper()
	poll.Until(t, fmt.Sprintf("%s leads to %v", name, want), func() error { return s.Check(name, want...) })
}

// Check returns an error unless a name has exactly these addresses.
func (s *Server) Check(name string, want ...string) error {
	reply, err := dns.Exchange(new(dns.Msg).SetQuestion(dns.Fqdn(name), dns.TypeA), s.Address())
	if err != nil {
		return err
	}
	var got []string
	for _, record := range reply.Answer {
		got = append(got, dns.Field(record, 1))
	}
	if slices.Sort(got); !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		return fmt.Errorf("it leads to %v", got)
	}
	return nil
}
