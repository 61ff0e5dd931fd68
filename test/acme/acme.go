// Package acme runs Pebble, the ACME server for tests, with Knot as its only DNS server.
package acme

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/internal/pki"
	"devctl/test/knot"
	"devctl/test/poll"
	"devctl/test/program"
)

// Server is an ACME server that can issue certificates for names below example.test.
type Server struct {
	Directory string
	CA        string         // of its own HTTPS certificate, as PEM
	Roots     *x509.CertPool // of the certificates that it issues
	RootPEM   string         // the same
	DNS       *knot.Server

	dir    string
	manage string // URL
	client *http.Client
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
	listen, manage := program.FreeAddress(t, address), program.FreeAddress(t, "127.0.0.1")
	s := &Server{Directory: "https://" + listen + "/dir", CA: ca.Cert, Roots: x509.NewCertPool(), dir: t.TempDir(), DNS: knot.Start(t, "127.0.0.1")}
	pair := s.write(t, "pebble.pem", own.Cert+own.Key)
	config := s.write(t, "pebble.json", fmt.Sprintf(`{"pebble": {"listenAddress": %q, "managementListenAddress": %q, "certificate": %q, "privateKey": %[3]q,
		"httpPort": %d, "keyAlgorithm": "ecdsa", "profiles": {"default": {"validityPeriod": %.0f}}}}`, listen, manage, pair, challengePort, lifetime.Seconds()))
	program.Start(t, "env", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_AUTHZREUSE=0", program.Built(t, "pebble"), "-config", config, "-dnsserver", s.DNS.Address())

	trusted := x509.NewCertPool()
	trusted.AppendCertsFromPEM([]byte(ca.Cert))
	s.manage = "https://" + manage
	s.client = &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: trusted}, DisableKeepAlives: true}}
	for _, url := range []string{s.Directory, s.manage + "/roots/0"} {
		poll.Until(t, "Pebble answers", func() error {
			resp, err := s.client.Get(url)
			if err != nil {
				return err
			}
			defer resp.Body.Close()
			text, err := io.ReadAll(resp.Body)
			if s.Roots.AppendCertsFromPEM(text) {
				s.RootPEM = string(text)
			}
			return err
		})
	}
	return s
}

// Recall lets the server ask for the renewal of a certificate (PEM) at once, as before a revocation.
func (s *Server) Recall(t *testing.T, certificate string) {
	t.Helper()
	const past = `{"suggestedWindow": {"start": "2020-01-01T00:00:00Z", "end": "2020-01-01T01:00:00Z"}}`
	leaf, _ := pem.Decode([]byte(certificate))
	body := fmt.Sprintf(`{"Certificate": %q, "ARIResponse": %q}`, pem.EncodeToMemory(leaf), past)
	resp, err := s.client.Post(s.manage+"/set-renewal-info/", "application/json", strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Fatalf("Pebble answers %s", resp.Status)
	}
}

// Resolve gives all names below example.test an address. Without one, they do not exist.
func (s *Server) Resolve(t *testing.T, address string) {
	t.Helper()
	records := ""
	if address != "" {
		records = "*.example A " + address + "\n"
	}
	s.DNS.Load(t, records)
}

func (s *Server) write(t *testing.T, name, text string) string {
	t.Helper()
	path := filepath.Join(s.dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}
