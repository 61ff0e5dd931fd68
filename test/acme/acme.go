// Package acme runs Pebble, the ACME server for tests, with Knot as its only DNS server.
package acme

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"devctl/internal/pki"
	"devctl/test/poll"
	"devctl/test/program"
)

// Server is an ACME server that can issue certificates for names below example.test.
type Server struct {
	Directory string
	CA        string         // of its own HTTPS certificate, as PEM
	Roots     *x509.CertPool // of the certificates that it issues

	dir, dns string
	knot     *exec.Cmd
}

// Start starts a server at an address of this machine. It sends its challenges to a port of the host. No name resolves yet.
func Start(t *testing.T, address string, challengePort int, lifetime time.Duration) *Server {
	t.Helper()
	ca, err := pki.NewAuthority("acme", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	own, err := ca.Issue(pki.Profile{CommonName: "pebble", Addresses: []string{address, "127.0.0.1"}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	listen, manage := free(t, address), free(t, "127.0.0.1")
	s := &Server{Directory: "https://" + listen + "/dir", CA: ca.Cert, Roots: x509.NewCertPool(), dir: t.TempDir(), dns: free(t, "127.0.0.1")}
	s.Resolve(t, "")
	pair := s.write(t, "pebble.pem", own.Cert+own.Key)
	config := s.write(t, "pebble.json", fmt.Sprintf(`{"pebble": {"listenAddress": %q, "managementListenAddress": %q, "certificate": %q, "privateKey": %[3]q,
		"httpPort": %d, "certificateValidityPeriod": %.0f}}`, listen, manage, pair, challengePort, lifetime.Seconds()))
	program.Start(t, "env", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", "pebble", "-config", config, "-dnsserver", s.dns)

	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(ca.Cert))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true}}
	for _, url := range []string{s.Directory, "https://" + manage + "/roots/0"} {
		poll.Until(t, "Pebble answers", func() error {
			resp, err := client.Get(url)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			s.Roots.AppendCertsFromPEM(text)
			return err
		})
	}
	return s
}

// Resolve gives all names below example.test an address. Without one, they do not exist.
func (s *Server) Resolve(t *testing.T, address string) {
	t.Helper()
	if s.knot != nil {
		program.Kill(s.knot)
	}
	zone := "$TTL 1\n@ SOA ns admin 1 60 60 60 1\n@ NS ns\nns A 127.0.0.1\n"
	if address != "" {
		zone += "*.example A " + address + "\n"
	}
	host, port, _ := net.SplitHostPort(s.dns)
	config := s.write(t, "knot.conf", fmt.Sprintf("server:\n  listen: %s@%s\n  rundir: %[3]s\ndatabase:\n  storage: %[3]s\nzone:\n  - domain: test\n    file: %s\n    journal-content: none\n",
		host, port, s.dir, s.write(t, "test.zone", zone)))
	_ = os.Remove(filepath.Join(s.dir, "knot.pid")) // of the killed one
	s.knot = program.Start(t, "/usr/sbin/knotd", "--config", config)
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, network, s.dns)
	}}
	poll.Until(t, "Knot answers", func() error {
		_, err := resolver.LookupHost(t.Context(), "ns.test.")
		return err
	})
}

func (s *Server) write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// free returns the address with a port that nothing uses.
func free(t *testing.T, address string) string {
	t.Helper()
	l, err := net.Listen("tcp", address+":0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	return l.Addr().String()
}
