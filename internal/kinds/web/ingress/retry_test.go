package ingress

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"devctl/api"
	"devctl/test/acme"
	"devctl/test/knot"
	"devctl/test/size"
)

// gateway is another address of an ACME server, at which a test can answer in its place.
type gateway struct {
	*httptest.Server
	refuse atomic.Pointer[http.HandlerFunc]
}

// useThrough makes a server the issuer, behind a new gateway. name becomes a part of the directory's URL.
func (s *stack) useThrough(server *acme.Server, name string) *gateway {
	target, err := url.Parse(strings.TrimSuffix(server.Directory, "/dir"))
	s.must(err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(server.CA))
	proxy := httputil.NewSingleHostReverseProxy(target)
	proxy.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}

	g := &gateway{}
	g.Server = httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.URL.Path = strings.TrimPrefix(r.URL.Path, "/"+name)
		if refuse := g.refuse.Load(); refuse != nil && r.Method == http.MethodPost {
			(*refuse)(w, r)
		} else {
			proxy.ServeHTTP(w, r)
		}
	}))
	s.Cleanup(g.Close)

	through := *server
	through.Directory = g.URL + "/" + name + "/dir"
	through.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: g.Certificate().Raw}))
	s.use(&through)
	return g
}

// answerWith lets the gateway refuse all orders.
func (g *gateway) answerWith(status int, problem, retryAfter string) {
	refuse := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Retry-After", retryAfter)
		if problem != "" {
			w.Header().Set("Content-Type", "application/problem+json")
		}
		w.WriteHeader(status)
		fmt.Fprintf(w, `{"type": "urn:ietf:params:acme:error:%s", "detail": "not now"}`, problem)
	})
	g.refuse.Store(&refuse)
}

func (s *stack) failure() failure { return key.In(s.state().Values)[wiki].Failure }

// retry does what `up` does.
func (s *stack) retry() {
	body, _ := json.Marshal(api.CertificateRetry{Hosts: []string{wiki, "unknown.test"}})
	req := httptest.NewRequest(http.MethodPost, api.PathCertificateRetry, strings.NewReader(string(body)))
	req.Header.Set("Content-Type", "application/json")
	s.must(retryRoute(s.Controller).Handle(httptest.NewRecorder(), req))
}

// startOldServer serves a site that knows no challenges.
func startOldServer(t *testing.T, address string) {
	listener, err := net.Listen("tcp", fmt.Sprint(address, ":", challengePort))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() { _ = http.Serve(listener, http.NotFoundHandler()) }()
}

func TestOrderFollowsDNS(t *testing.T) {
	size.Long(t, "it orders several certificates")
	t.Parallel()
	for name, tc := range map[string]struct {
		old, proxy string
		endpoint   string
		port       int // at which the leader can reach hosts
	}{
		"a cloud, without a way out to port 80": {old: "127.0.0.20", proxy: "127.0.0.21", endpoint: "127.0.0.21", port: 1},
		"a load balancer, with its own address": {old: "127.0.0.22", proxy: "127.0.0.23", endpoint: "192.0.2.1", port: challengePort},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			server, s := acme.Start(t, "127.0.0.1", challengePort, 90*day), newStack(t, wiki)
			s.d.Endpoint.Address = tc.endpoint
			s.use(server)
			s.pass()
			s.startProxy(tc.proxy)
			startOldServer(t, tc.old)
			server.Resolve(t, tc.old)
			resolver := knot.Start(t, "127.0.0.1") // it keeps the old record
			resolver.Load(t, "*.example A "+tc.old+"\n")
			s.keeper.network = networkOf(resolver, server.DNS)

			for range 10 {
				s.after(time.Minute)
			}
			s.says("0/1 certificates", "another server has answered: its DNS records must only lead to "+tc.endpoint)
			if count := s.failure().Count; count > 3 {
				t.Errorf("%d orders have failed in ten minutes", count)
			}
			for range allowedFailures { // deploys must leave an order for the change
				s.retry()
				s.after(0)
			}

			server.Resolve(t, tc.proxy)
			outside := s.keeper.network
			outside.httpPort = tc.port
			seen := outside.check(t.Context(), wiki, []string{tc.endpoint}, s.secret(thumbprintSecret))
			if seen.Resolves == seen.Answers {
				t.Errorf("the leader sees %+v, want one of the two", seen)
			}
			s.after(checkEvery)
			s.says("1/1 certificates", "")
		})
	}
}

func TestLookup(t *testing.T) {
	t.Parallel()
	resolver, zone := knot.Start(t, "127.0.0.1"), knot.Start(t, "127.0.0.1")
	resolver.Load(t, "both A 192.0.2.9\ngone A 192.0.2.9\n")
	zone.Load(t, "both A 192.0.2.1\nboth AAAA 2001:db8::1\nwww CNAME both\nloop CNAME loop\n")
	n := networkOf(resolver, zone)
	both := []string{"192.0.2.1", "2001:db8::1"}
	for host, want := range map[string][]string{"both.test": both, "www.test": both, "gone.test": nil, "loop.test": nil} {
		if got := n.lookup(t.Context(), host); !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", host, got, want)
		}
	}

	zone.Stop()
	if got := n.lookup(t.Context(), "both.test"); !slices.Equal(got, []string{"192.0.2.9"}) {
		t.Errorf("without the zone's server: got %q", got)
	}
}

// TestIssuerRefuses checks the advice and the next try for failures that have nothing to do with the host.
func TestIssuerRefuses(t *testing.T) {
	size.Long(t, "it orders several certificates")
	t.Parallel()
	server, s := acme.Start(t, "127.0.0.1", challengePort, 90*day), newStack(t, wiki)
	g := s.useThrough(server, "real")
	s.pass()
	s.startProxy("127.0.0.24")
	server.Resolve(t, "127.0.0.24")

	for _, tc := range []struct {
		status              int
		problem, retryAfter string
		advice              string
		blocked             time.Duration
	}{
		{status: 502, advice: "is down, or the main nodes cannot reach it"},
		{status: 403, problem: "unauthorized", advice: "not now; the next try"},
		{status: 503, retryAfter: "600", advice: "is down", blocked: 10 * time.Minute},
		{status: 429, problem: "rateLimited", retryAfter: "86400", advice: "wait for the end of this rate limit", blocked: day},
	} {
		g.answerWith(tc.status, tc.problem, tc.retryAfter)
		s.after(time.Hour)
		s.says("0/1 certificates", tc.advice)
		if all := fmt.Sprint(warnings(s.state())); strings.Contains(all, "port 80") {
			t.Errorf("status %d: %s", tc.status, all)
		}
		s.retry()
		if wait := s.failure().Next.Sub(s.Now()); wait > tc.blocked || wait < tc.blocked-5*time.Minute {
			t.Errorf("status %d: after a retry, the next order is in %s, want %s", tc.status, wait, tc.blocked)
		}
	}

	g.refuse.Store(nil)
	s.after(23 * time.Hour)
	s.says("0/1 certificates", "rate limit")
	s.after(time.Hour)
	s.says("1/1 certificates", "")

	g.Close()
	s.after(70 * day)
	s.says("1/1 certificates", "is down, or the main nodes cannot reach it")
	s.retry()
	if _, found := notes(s.state()).Find(wiki, api.CodeHTTPSOrdering); !found {
		t.Errorf("after a retry, the status has %q", notes(s.state()))
	}

	for _, urgent := range []bool{false, true} {
		if _, found := conditions(s.state()).Find(wiki, api.CodeHTTPSInvalid); found != urgent {
			t.Errorf("the status has %q, want that the end is near: %v", conditions(s.state()), urgent)
		}
		s.after(7 * day)
	}
}

// TestRetriesStayWithinLimits lets a host flap, and a command retry, every second.
func TestRetriesStayWithinLimits(t *testing.T) {
	t.Parallel()
	start := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	var f failure
	for second := range 2 * 60 * 60 {
		now := start.Add(time.Duration(second) * time.Second)
		if f.Count > 0 {
			f = f.checked(reachability{Resolves: second%2 == 0}, now).retried(now)
		}
		if !now.Before(f.Next) {
			f = f.after(issuer{}, orderError{error: errors.New("no"), cause: causeConnection}, now)
		}

		elapsed := now.Sub(start)
		most := allowedFailures + int(elapsed/refillTime)
		least := most - 1 // one is reserved for the moment when the host gets better
		if f.Count > most || f.Count < least && elapsed > time.Minute {
			t.Fatalf("%d failures in %s, want from %d to %d", f.Count, elapsed, least, most)
		}
	}
}
