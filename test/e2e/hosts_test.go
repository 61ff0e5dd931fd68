package e2e

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/pki"
	"devctl/test/acme"
	"devctl/test/poll"
)

const withHosts = `services:
  api:
    build: ./web
    environment: {COLOUR: red}
    x-devctl: {host: [www.example.test/api, api.example.test], port: 8080}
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
	s.step(t, "an instance that visitors cannot reach is not ready", unreachableInstance)
	s.step(t, "a restart lets slow requests finish", slowRequestsFinish)
	s.step(t, "releases reload no proxy, and wait for no WebSocket", releasesKeepSockets)
	s.step(t, "maintenance mode lasts through a deploy", maintenanceMode)
	s.step(t, "the URLs of an environment answer at once", environmentAnswers)
	s.step(t, "a wildcard has the user's certificate", ownCertificate)
	s.step(t, "a version that never serves is rolled back", badReleases)
	s.step(t, "a release of Django breaks no page", djangoRelease)
	s.step(t, "the front redirects, shows an error page and logs requests", frontServesEverySite)
	s.step(t, "no page loses its files in a release or a rollback", pagesKeepTheirFiles)
	s.step(t, "a second app deploys from its own folder", secondApp)
	pebble := acme.Start(t, s.address(1), api.HTTPPort, 24*time.Hour)
	pebble.Resolve(t, s.endpoint())
	// The leader looks up the hosts whose orders fail. No name server answers here, so it only knows /etc/hosts.
	docker(t, "exec", node(t, s.status(t), "main-1").ID, "sh", "-c", "echo nameserver 127.0.0.1 >/etc/resolv.conf")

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
		if _, err := fetch(visitor(s.endpoint(), pebble.Roots, false), "https://"+www); err != nil {
			t.Errorf("up has not waited for the certificate: %v", err)
		}
		certified(t, www, pebble.Roots, workers...)
	})
	first := certified(t, www, pebble.Roots, s.endpoint())
	s.step(t, "a site moves here without a warning", func(t *testing.T, s *stack) { siteMoves(t, s, pebble) })

	const late = "late.example.test"
	pebble.Resolve(t, "")
	s.write(t, "stacks/team.yaml", strings.NewReplacer("green", "blue", www+"]", www+", "+late+"]").Replace(withHosts))
	s.must(t, "deploy", "--yes")
	st := s.waitStatus(t, "the status warns of a name without a record", func(st api.Status) error {
		if !slices.ContainsFunc(st.Problems, func(p string) bool { return strings.HasPrefix(p, late+" has no certificate") }) || !st.Healthy {
			return fmt.Errorf("it has %q", st.Problems)
		}
		return nil
	})
	t.Log(s.must(t, "status").stdout)
	remove(t, node(t, st, st.Endpoint.Holder).ID) // the next order finds the address on its way, or at the other worker
	leadHere(t, s, pebble, late)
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

// leadHere changes the address of a host to the endpoint, for the issuer and for the leader.
func leadHere(t *testing.T, s *stack, pebble *acme.Server, host string) {
	t.Helper()
	pebble.Resolve(t, s.endpoint())
	docker(t, "exec", node(t, s.status(t), "main-1").ID, "sh", "-c", fmt.Sprintf("echo %s %s >>/etc/hosts", s.endpoint(), host))
}

// siteMoves follows the guide. Its user removes the old server's certificate before DNS has changed.
func siteMoves(t *testing.T, s *stack, pebble *acme.Server) {
	const host = "moved.example.test"
	vendor, err := pki.NewAuthority("vendor", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	old, err := vendor.Issue(pki.Profile{CommonName: host, Addresses: []string{host}, Server: true}, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	deploy := func(moreKeys string) string {
		const service = "  moved: {build: ./web, x-devctl: {port: 8080, host: %s%s}}\nsecrets: {old: {file: old.pem}}\n"
		s.write(t, "stacks/team.yaml", strings.Replace(withHosts, "green", "blue", 1)+fmt.Sprintf(service, host, moreKeys))
		return s.must(t, "deploy", "--yes").stderr
	}

	pebble.Resolve(t, "")
	s.write(t, "stacks/old.pem", old.Cert+vendor.Cert+old.Key)
	deploy(", host_certificate: old")
	both := pebble.Roots.Clone()
	both.AppendCertsFromPEM([]byte(vendor.Cert))
	defer loadWith(t, "https://"+host, visitor(s.address(21), both, false))()
	if said := deploy(""); !strings.Contains(said, host+" still has its previous certificate") {
		t.Errorf("deploy does not warn of the failed order:\n%s", said)
	}

	leadHere(t, s, pebble, host)
	certified(t, host, pebble.Roots, s.address(21), s.address(22))

	const challenge = "http://" + host + "/.well-known/acme-challenge/of-the-app"
	if got, err := fetch(visitor(s.endpoint(), pebble.Roots, false), challenge); !strings.HasPrefix(got, "moved-1") {
		t.Errorf("the app does not get its challenge: %q, %v", got, err)
	}
}

func rootsOf(ca string) *x509.CertPool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(ca))
	return roots
}

// slowRequestsFinish sends POSTs of five seconds to a service with one instance, and to one with two.
func slowRequestsFinish(t *testing.T, s *stack) {
	client := visitor(s.endpoint(), rootsOf(s.outputs(t).CA), true)
	post := func(url string) {
		resp, err := client.Post(url, "text/plain", io.NopCloser(strings.NewReader("Go cannot send this twice")))
		if err != nil {
			t.Error(err)
			return
		}
		defer resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s: got %s", url, resp.Status)
		}
	}
	ctx, stop := context.WithCancel(t.Context())
	var requests sync.WaitGroup
	defer requests.Wait()
	defer stop()
	requests.Go(func() {
		for tick := time.Tick(500 * time.Millisecond); ctx.Err() == nil; <-tick {
			requests.Go(func() { post("https://www.example.test/report") })
			requests.Go(func() { post("https://api.example.test/report") })
		}
	})
	s.must(t, "service", "restart", "web", "api")
}

// environmentAnswers goes through the router of .localhost, without another command in between.
func environmentAnswers(t *testing.T, s *stack) {
	client := visitor("127.0.0.1", rootsOf(s.outputs(t).CA), false)
	const file = `services: {web: {build: ./web, x-devctl: {port: 8080, host: [hosts.localhost, "*.hosts.localhost"]}}}`
	s.write(t, "stacks/team.yaml", file)
	s.must(t, "deploy", "--as", "pr1")
	for _, url := range []string{"https://pr1.hosts.localhost", "https://one.pr1.hosts.localhost"} {
		if got, err := fetch(client, url); !strings.HasPrefix(got, "pr1-web-1") {
			t.Errorf("%s: got %q, %v", url, got, err)
		}
	}
	s.must(t, "env", "delete", "pr1", "--yes")
}

// ownCertificate deploys a certificate that expires soon, renews it, and rolls that back.
func ownCertificate(t *testing.T, s *stack) {
	const wildcard, day = "*.own.test", 24 * time.Hour
	const file = withHosts + `  tenants:
    build: ./web
    expose: [8080]
    environment: {COLOUR: green}
    x-devctl: {host: "*.own.test", host_certificate: own}
`
	s.write(t, "stacks/team.yaml", file+"secrets: {own: {environment: OWN_PEM}}\n")
	expect := func(ca string) {
		t.Helper()
		got, err := fetch(visitor(s.endpoint(), rootsOf(ca), false), "https://one.own.test")
		if !strings.HasSuffix(got, " green\n") {
			t.Errorf("got %q, %v", got, err)
		}
	}
	deploy := func(issued time.Time) (ca string) {
		vendor, err := pki.NewAuthority("vendor", issued)
		if err != nil {
			t.Fatal(err)
		}
		profile := pki.Profile{CommonName: wildcard, Addresses: []string{wildcard}, Server: true, Validity: 90 * day}
		pair, err := vendor.Issue(profile, issued)
		if err != nil {
			t.Fatal(err)
		}
		set := s.command(t.Context(), "secrets", "set", "OWN_PEM")
		set.Stdin = strings.NewReader(pair.Cert + pair.Key)
		if out, err := set.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		for _, line := range []string{"deploy --preview --verbose", "deploy", "history -o json", "logs devctl-controller"} {
			r := s.must(t, strings.Fields(line)...)
			if strings.Contains(r.stdout+r.stderr, strings.Split(pair.Key, "\n")[2]) {
				t.Errorf("%s shows the key", line)
			}
		}
		expect(vendor.Cert)
		return vendor.Cert
	}
	const warning = "your certificate of " + wildcard + " expires on"
	deploy(time.Now().Add(-80 * day))
	if got := s.must(t, "status").stdout; !strings.Contains(got, warning) {
		t.Errorf("the status does not warn:\n%s", got)
	}
	renewed := deploy(time.Now())
	if got := s.must(t, "status").stdout; strings.Contains(got, warning) {
		t.Errorf("the status still warns:\n%s", got)
	}
	if r := s.run(t, "rollback", "--yes"); r.code != 1 || !strings.Contains(r.stderr, "only has other secrets") {
		t.Errorf("a rollback to the old certificate: %+v", r)
	}
	expect(renewed)
	s.write(t, "stacks/team.yaml", withHosts)
	s.must(t, "deploy", "--yes")
}
