package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/acme"
	"devctl/test/poll"
)

const withHosts = `services:
  api:
    build: ./web
    environment: {COLOUR: red}
    x-devctl: {host: www.example.test/api, port: 8080}
  web:
    build: ./web
    deploy: {replicas: 2}
    expose: [8080]
    environment: {COLOUR: green}
    x-devctl: {host: [www.example.test]}
`

// visitor returns a client that finds all names at an address, and accepts the certificates of these authorities.
func visitor(address string, roots *x509.CertPool, keepAlive bool) *http.Client {
	return &http.Client{Timeout: poll.Limit, Transport: &http.Transport{
		TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true, DisableKeepAlives: !keepAlive,
		DialContext: func(ctx context.Context, network, to string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(to)
			return (&net.Dialer{Timeout: 10 * time.Second}).DialContext(ctx, network, net.JoinHostPort(address, port))
		},
	}}
}

// certified waits until all these addresses show a certificate for the host from one of the authorities, and returns its serial number.
func certified(t *testing.T, host string, roots *x509.CertPool, addresses ...string) (serial string) {
	t.Helper()
	for _, address := range addresses {
		poll.Until(t, address+" has the certificate of "+host, func() error {
			resp, err := visitor(address, roots, false).Head("https://" + host)
			if err != nil {
				return err
			}
			got := resp.TLS.PeerCertificates[0].SerialNumber.String()
			if serial != "" && got != serial {
				t.Fatalf("the workers have different certificates for %s", host)
			}
			serial = got
			return resp.Body.Close()
		})
	}
	return serial
}

// TestHosts serves by name, first with the stack's CA and then with Pebble, and recovers the certificates from a backup.
func TestHosts(t *testing.T) {
	t.Parallel()
	const www = "www.example.test"
	s := newStack(t, "e2ehosts", "198.18.214.0/24")
	s.withoutRedis(t)
	s.editSpec(t, "count: 3", "count: 1")
	s.serve(t, withHosts)
	if up := s.must(t, "up", "--yes").stdout; !strings.Contains(up, "https://"+www+"/api") || !strings.Contains(up, " trust") {
		t.Errorf("up does not say how to open the hosts:\n%s", up)
	}
	workers := []string{s.address(21), s.address(22)}
	own := x509.NewCertPool()
	own.AppendCertsFromPEM([]byte(s.outputs(t).CA))
	for url, want := range map[string]string{"https://" + www: " green\n", "http://" + www + "/api/x": " red\n"} {
		if got, err := fetch(visitor(s.endpoint(), own, false), url); !strings.HasSuffix(got, want) {
			t.Errorf("%s: got %q, %v; want %q", url, got, err, want)
		}
	}
	pebble := acme.Start(t, s.address(1), api.HTTPPort, 24*time.Hour)
	pebble.Resolve(t, s.endpoint())

	s.step(t, "no request fails while certificates and instances change", func(t *testing.T, s *stack) {
		both := pebble.Roots.Clone()
		both.AppendCertsFromPEM([]byte(s.outputs(t).CA))
		var clients []*http.Client
		for i := range 4 {
			clients = append(clients, visitor(workers[0], both, i%2 == 1))
		}
		defer loadWith(t, "https://"+www+"/slow", clients...)()
		s.editSpec(t, "config:\n", fmt.Sprintf("config:\n  devctl:acme: {directory: %q, ca: %q}\n", pebble.Directory, pebble.CA))
		s.write(t, "stacks/team.yaml", strings.Replace(withHosts, "green", "blue", 1))
		s.must(t, "up", "--yes")
		certified(t, www, pebble.Roots, workers...)
	})
	first := certified(t, www, pebble.Roots, s.endpoint())

	const late = "late.example.test"
	pebble.Resolve(t, "")
	s.write(t, "stacks/team.yaml", strings.NewReplacer("green", "blue", "["+www, "["+late+", "+www).Replace(withHosts))
	s.must(t, "deploy", "--yes")
	st := s.waitStatus(t, "the status warns of a name without a record", func(st api.Status) error {
		if !slices.ContainsFunc(st.Problems, func(p string) bool { return strings.HasPrefix(p, late+" has no certificate") }) || !st.Healthy {
			return fmt.Errorf("it has %q", st.Problems)
		}
		return nil
	})
	t.Log(s.must(t, "status").stdout)
	remove(t, node(t, st, st.Endpoint.Holder).ID) // the next order finds the address on its way, or at the other worker
	pebble.Resolve(t, s.endpoint())
	certified(t, late, pebble.Roots, workers...)
	s.healthy(t, 3)

	s.must(t, "backup", "create")
	s.must(t, "destroy", "--yes")
	pebble.Resolve(t, "")
	t.Log(s.must(t, "recover", "--yes").stderr)
	if got := certified(t, www, pebble.Roots, workers...); got != first {
		t.Errorf("the recovered stack has certificate %s, want %s", got, first)
	}
}
