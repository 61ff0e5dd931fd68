package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/test/poll"
)

const guardedShop = `services:
  door: {build: web, expose: [8080], x-devctl: {host: shop.test, auth: true, postgres: shop}}
`

// patroniPort is where the Patronis of a stack's first server listen.
const patroniPort = 32020

// fetchAs sends a GET for a host to a URL, on a new connection.
func fetchAs(ctx context.Context, url, host string, config *tls.Config) (resp *http.Response, body string, err error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return nil, "", err
	}
	req.Host = host
	resp, err = (&http.Transport{TLSClientConfig: config, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return nil, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	return resp, string(text), err
}

var errNoLogin = errors.New("the proxy does not reach the login")

// askLogin fails unless a controller answers through the endpoint.
func (s *shop) askLogin(ctx context.Context) error {
	config := &tls.Config{ServerName: "shop.test", InsecureSkipVerify: true} // the CA changes
	resp, body, err := fetchAs(ctx, "https://"+s.endpoint()+"/", "shop.test", config)
	if err == nil && resp.StatusCode >= http.StatusInternalServerError {
		return fmt.Errorf("%w: %s: %s", errNoLogin, resp.Status, body)
	}
	return err
}

// onlyTLS checks that Patroni, the login and the console have certificates of the stack's CA, and refuse plain text. It
// returns the serial numbers of the certificates, by address.
func (s *shop) onlyTLS(t *testing.T) map[string]string {
	t.Helper()
	roots, serials := x509.NewCertPool(), map[string]string{}
	roots.AppendCertsFromPEM([]byte(s.outputs(t).CA))
	ports := map[api.Role][]int{api.RoleMain: {api.LoginPort, api.ConsolePort}, api.RoleWorker: {patroniPort}}
	for _, n := range s.complete(t).Nodes {
		for _, port := range ports[n.Role] {
			address := fmt.Sprint(n.Address, ":", port)
			poll.Until(t, address+" has TLS", func() error {
				resp, _, err := fetchAs(t.Context(), "https://"+address, "shop.test", &tls.Config{RootCAs: roots})
				if err == nil {
					serials[address] = resp.TLS.PeerCertificates[0].SerialNumber.String()
				}
				return err
			})
			if resp, _, err := fetchAs(t.Context(), "http://"+address, "shop.test", nil); err == nil && resp.StatusCode != http.StatusBadRequest { // Go's answer to such a request
				t.Errorf("%s answers plain text with %s", address, resp.Status)
			}
		}
	}
	poll.Until(t, "the login answers", func() error { return s.askLogin(t.Context()) })
	return serials
}

// commit starts clients of the server.
func (s *shop) commit(t *testing.T) {
	t.Helper()
	for word := range strings.FieldsSeq(s.must(t, "postgres", "show", "shop", "--show-secrets").stdout) {
		if strings.HasPrefix(word, "postgresql://") {
			s.url = word
		}
	}
	s.commits = startCommitters(t, s.url)
}

// switchOver needs the Patronis to reach each other, and the proxies to reach them.
func (s *shop) switchOver(t *testing.T) {
	t.Helper()
	primary, replica := s.primary(t)
	s.must(t, "postgres", "switchover", "shop", "--to", replica.Name)
	s.failsOver(t, primary)
	s.recovered(t)
}

// TestTLSBetweenNodes replaces the certificates of Patroni and the controllers together with their CA.
func TestTLSBetweenNodes(t *testing.T) {
	t.Parallel()
	s := &shop{stack: newStack(t, "e2etls", "198.18.37.0/24"), nodes: 3}
	s.withoutRedis(t)
	s.withOneMain(t)
	s.serve(t, guardedShop)
	s.must(t, "up", "--yes")
	s.commit(t)
	s.step(t, "the CA is replaced", func(t *testing.T, _ *stack) {
		s.must(t, "ca", "rotate", "--yes")
		s.must(t, "ca", "rotate", "--finish", "--yes")
		s.onlyTLS(t)
		s.switchOver(t)
	})
	s.step(t, "the stack is recovered", func(t *testing.T, _ *stack) {
		s.commits.stop()
		s.must(t, "backup", "create")
		s.must(t, "destroy", "--yes")
		s.must(t, "recover", "--yes")
		s.commit(t)
		s.onlyTLS(t)
		s.switchOver(t)
	})
}

// renewCertificate gives a running Patroni a new certificate. It leaves the database empty.
func (s *shop) renewCertificate(t *testing.T, _ *stack) {
	s.commit(t)
	primary, _ := s.primary(t)
	if log := s.must(t, "logs", "shop_postgres").stdout; strings.Contains(log, "SSL") {
		t.Errorf("Patroni complains about its clients:\n%s", log)
	}
	address := fmt.Sprint(primary.Address, ":", patroniPort)
	before, started := s.onlyTLS(t)[address], s.started(t)
	read := func(file string) string { return docker(t, "exec", s.mains(t)[0], "cat", api.NodePKIDir+"/"+file) }
	root := s.etcd(t, pki.Pair{Cert: read("controller.crt"), Key: read("controller.key")})
	if _, err := root.Delete(t.Context(), api.SecretsPrefix+"patroni-certificate-"+primary.Name); err != nil {
		t.Fatal(err)
	}
	poll.Until(t, "the certificate is new", func() error {
		conn, err := tls.Dial("tcp", address, &tls.Config{InsecureSkipVerify: true}) // onlyTLS verifies it
		if err != nil {
			return err
		}
		defer conn.Close()
		if conn.ConnectionState().PeerCertificates[0].SerialNumber.String() == before {
			return errors.New("it is the same")
		}
		return nil
	})
	s.onlyTLS(t)
	sameProcesses(t, started, s.started(t))
	if soaking() { // a later step switches over too
		s.switchOver(t)
	}
	s.commits.stop()
	s.sql(t, "DROP TABLE commits", "")
}
