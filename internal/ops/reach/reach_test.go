package reach

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
	"devctl/internal/ops"
	"devctl/internal/pki"
)

const endpoint = "192.0.2.1"

// world is a stack with one TLS server, at an address in a network in memory.
type world struct {
	ops.Controllers
	status      func() api.Status
	retry       func()
	record      string // the addresses of all names
	address     string
	certificate func() *tls.Certificate // nil fails the handshake
}

func (w world) Status(context.Context) (api.Status, error) { return w.status(), nil }

func (w world) RetryCertificates(context.Context, api.CertificateRetry) error {
	w.retry()
	return nil
}

func (w world) LookupHost(context.Context, string) ([]string, error) {
	if w.record == "" {
		return nil, errors.New("no such host")
	}
	return strings.Fields(w.record), nil
}

func (w world) DialTLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	if address != w.address+":443" {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	near, far := net.Pipe()
	get := func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return w.certificate(), nil }
	go func() {
		_ = tls.Server(far, &tls.Config{GetCertificate: get, SessionTicketsDisabled: true}).Handshake()
	}()
	return near, tls.Client(near, config).HandshakeContext(ctx)
}

// issue returns a certificate for the hosts of the test, and its new CA.
func issue(t *testing.T) (*tls.Certificate, string) {
	t.Helper()
	ca, errCA := pki.NewAuthority("test", time.Now())
	profile := pki.Profile{CommonName: "a", Addresses: []string{"a.test", "*.a.localhost"}, Server: true}
	pair, errIssue := ca.Issue(profile, time.Now())
	certificate, err := tls.X509KeyPair([]byte(pair.Cert), []byte(pair.Key))
	if err := errors.Join(errCA, errIssue, err); err != nil {
		t.Fatal(err)
	}
	return &certificate, ca.Cert
}

func TestAwait(t *testing.T) {
	t.Parallel()
	const change, loopback = 5 * time.Second, "127.0.0.1"
	const refusal = "a.test has no certificate that browsers trust yet: rate limit"
	const ordering = "a.test waits for a certificate from Let's Encrypt"
	const previous = "a.test still has its previous certificate, which expires on 2027-03-01"
	const lacking = "clients cannot verify your certificate of a.test, because it lacks"
	for name, tc := range map[string]struct {
		host, record, address string
		before, after         string // who has signed the certificate, before and after the change
		problem               string // in the status
		retried               string // in the status from a retry until the change
		proxied, hosted       bool
		balanced              bool
		want                  string
		takes                 time.Duration
	}{
		"local":           {host: "*.a.localhost", address: loopback, before: "stack"},
		"router starts":   {host: "pr1.a.localhost", address: loopback, after: "stack", takes: change},
		"router fails":    {host: "pr1.a.localhost", address: loopback, want: "does not answer", takes: proxyPatience},
		"port is taken":   {host: "b.localhost", address: loopback, before: "public", want: "another server"},
		"no record":       {host: "a.test", want: "its record must lead to " + endpoint},
		"old record":      {host: "a.test", record: "192.0.2.9", want: "a.test leads to 192.0.2.9"},
		"CDN":             {host: "a.test", record: "192.0.2.9", address: endpoint, before: "public", proxied: true},
		"closed firewall": {host: "a.test", record: endpoint, want: "portCidrs", takes: attemptTimeout},
		"hoster's firewall": {
			host: "a.test", record: endpoint, hosted: true, takes: attemptTimeout,
			want: "port 443 of " + endpoint + ": open that port in the firewall of your hosting company",
		},
		"old records remain": {
			host: "a.test", record: "2001:db8::1 " + endpoint + " 192.0.2.9", want: "also leads to 192.0.2.9, 2001:db8::1, so",
		},
		"old AAAA record without the CDN": {
			host: "a.test", record: endpoint + " 2001:db8::1", proxied: true, want: "also leads to 2001:db8::1, so",
		},
		"load balancer":          {host: "a.test", record: "192.0.2.9 2001:db8::9", address: "a.test", before: "public", balanced: true},
		"past the load balancer": {host: "a.test", record: "192.0.2.9 " + endpoint, balanced: true, want: "must only lead to the load balancer"},
		"wrong load balancer": {
			host: "a.test", record: "192.0.2.9", address: "a.test", balanced: true, want: "devctl verify", takes: balancerPatience,
		},
		"NAT64": {host: "a.test", record: "64:ff9b::c000:201 " + endpoint, address: endpoint, before: "public"},
		"order works": {
			host: "a.test", record: endpoint, address: endpoint, before: "stack", after: "public", takes: change,
		},
		"order fails": {
			host: "a.test", record: endpoint, address: endpoint, before: "stack", problem: refusal, want: refusal,
		},
		"DNS is right now": {
			host: "a.test", record: endpoint, address: endpoint, before: "stack", after: "public",
			problem: refusal, retried: ordering, takes: change,
		},
		"own certificate is removed": {
			host: "a.test", record: endpoint, address: endpoint, before: "public", after: "public",
			problem: previous, retried: ordering, takes: change,
		},
		"switch from staging fails": {
			host: "a.test", record: endpoint, address: endpoint, before: "unknown", problem: refusal, want: refusal,
		},
		"unknown CA": {
			host: "a.test", record: endpoint, address: endpoint, before: "unknown", want: "does not trust", takes: reloadPatience,
		},
		"origin certificate":              {host: "a.test", record: "192.0.2.9", address: endpoint, before: "unknown", proxied: true},
		"no intermediate":                 {host: "a.test", record: endpoint, address: endpoint, before: "unknown", problem: lacking, want: lacking},
		"no intermediate before the move": {host: "a.test", record: "192.0.2.9", problem: lacking, want: lacking},
		"order hangs": {
			host: "a.test", record: endpoint, address: endpoint, before: "stack", after: "stack",
			want: "still waits", takes: issuerPatience,
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			start, local := time.Now(), tc.address == loopback
			own, ca := issue(t)
			public, root := issue(t)
			unknown, _ := issue(t)
			certificates := map[string]*tls.Certificate{"stack": own, "public": public, "unknown": unknown}
			w := world{record: tc.record, address: tc.address, certificate: func() *tls.Certificate {
				if time.Since(start) < change {
					return certificates[tc.before]
				}
				return certificates[tc.after]
			}}
			codes := map[string]api.Code{
				refusal: api.CodeHTTPSUnissued, previous: api.CodeHTTPSUnissued, ordering: api.CodeHTTPSOrdering, lacking: api.CodeHTTPSIncomplete,
			}
			problem := tc.problem
			w.retry = func() { problem = cmp.Or(tc.retried, problem) }
			w.status = func() (st api.Status) {
				st.ACME = !local
				if problem != "" && (problem != tc.retried || time.Since(start) < change) {
					st.Add(codes[problem].Of(tc.host, "%s", problem))
				}
				return st
			}
			hosts := Hosts{
				Stack: ops.Stack{API: w, After: time.After, Say: t.Logf}, Network: w, Now: time.Now,
				Endpoint: endpoint, CA: ca, Local: local, Proxied: tc.proxied, Hosted: tc.hosted, Balanced: tc.balanced,
			}
			hosts.Roots = x509.NewCertPool()
			hosts.Roots.AppendCertsFromPEM([]byte(root))
			st := w.status()
			problems, err := hosts.Await(t.Context(), &st, []string{"https://" + tc.host + "/path"})
			got, took := strings.Join(problems, "\n"), time.Since(start)
			if err != nil || !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") || took != tc.takes {
				t.Errorf("%s: got %q, %v after %s; want %q after %s", name, got, err, took, tc.want, tc.takes)
			}
		})
	}
}
