// Package reach waits until the hosts of a stack answer this machine, and says why one does not.
package reach

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/dial"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/ops"
	"devctl/internal/proxy/gateway"
)

const (
	attemptTimeout   = 3 * time.Second
	proxyPatience    = 10 * time.Second // until a proxy has started
	issuerPatience   = time.Minute      // until an ACME server has issued a certificate
	balancerPatience = time.Minute      // until a load balancer has found the servers healthy
	reloadPatience   = 3 * time.Second  // until the proxies serve a certificate that the status has
	pause            = 250 * time.Millisecond
)

// Network is how this machine finds and reaches servers.
type Network interface {
	LookupHost(ctx context.Context, name string) ([]string, error)
	DialTLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error)
}

// System is the real Network.
type System struct{ *net.Resolver }

// DialTLS also reaches a stack behind a gateway.
func (System) DialTLS(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	return dial.TLS(ctx, address, config)
}

// Hosts visits the hosts of a stack. It sends no requests, so the services notice nothing.
type Hosts struct {
	Stack    ops.Stack
	Network  Network
	Now      func() time.Time
	Roots    *x509.CertPool // nil for those of this machine
	Endpoint string         // its address
	CA       string         // the stack's, as PEM
	Local    bool           // the stack is on this machine, so its names are not in DNS
	Proxied  bool           // its names may lead to a CDN
	Others   []string       // more addresses of the endpoint
	Kept     bool           // the controllers create its DNS records
	Hosted   bool           // it runs on the user's own servers, whose hosting company may have a firewall
	Balanced bool           // a load balancer is in front of it, whose address only DNS knows

	// DNS, unless nil, gets the problem of each host that was looked up. That is "" if the host leads to the stack.
	DNS map[string]string
}

// finding is why a host does not work. The zero value means that it does.
type finding struct {
	problem  string
	patience time.Duration // how long waiting may help
	lagging  bool          // the proxies may not have the latest certificate yet
	failed   bool          // the problem is the issuer's, from an earlier order
	resolved bool          // DNS leads to the stack
	inDNS    bool          // the problem is that it does not
}

// Await waits while that can help one of the URLs. It returns the problems that are left. st is the latest status,
// and Await keeps its rows and conditions up to date.
func (h Hosts) Await(ctx context.Context, st *api.Status, urls []string) (problems []string, _ error) {
	start, told := h.Now(), false
	lastChange := start
	hosts := hostsOf(urls)
	found := h.visitAll(ctx, *st, hosts)
	if h.retry(ctx, hosts, found) {
		h.refresh(ctx, st)
		found = h.visitAll(ctx, *st, hosts)
	}

	for {
		var waiting []string
		for i, one := range found {
			switch {
			case h.Now().Sub(start) < one.patience:
				waiting = append(waiting, hosts[i])
				lastChange = h.Now()
			case one.lagging && h.Now().Sub(lastChange) < reloadPatience:
				waiting = append(waiting, hosts[i])
			case one.problem != "" && !slices.Contains(problems, one.problem):
				problems = append(problems, one.problem)
			}
		}
		hosts = waiting
		if len(hosts) == 0 || !h.Stack.Pause(ctx, pause) {
			break
		}
		if !told && h.Now().Sub(start) > time.Second {
			told = true
			h.Stack.Say("Waiting for HTTPS at %s.", strings.Join(hosts, ", "))
		}
		h.refresh(ctx, st)
		found = h.visitAll(ctx, *st, hosts)
	}
	return append(problems, incomplete(*st, hostsOf(urls))...), ctx.Err()
}

func (h Hosts) refresh(ctx context.Context, st *api.Status) {
	if latest, err := h.Stack.Status(ctx); err == nil { // the hosts may answer without the controllers
		st.Kinds = latest.Kinds
		st.Conditions = latest.Conditions
		st.ACME = latest.ACME
	}
}

// retry asks for new orders of the hosts that lead to the stack, but whose last order has failed. It reports whether
// the controllers have agreed. Older ones do not, nor do they for a previewer; they then retry by themselves.
func (h Hosts) retry(ctx context.Context, hosts []string, found []finding) bool {
	var req api.CertificateRetry
	for i, one := range found {
		if one.failed {
			req.Hosts = append(req.Hosts, hosts[i])
		}
	}
	return len(req.Hosts) > 0 && h.Stack.API.RetryCertificates(ctx, req) == nil
}

// incomplete returns what the user's certificates lack. That is known before their hosts lead to the stack.
func incomplete(st api.Status, hosts []string) (problems []string) {
	for _, host := range hosts {
		if c, found := st.Conditions.Find(host, api.CodeHTTPSIncomplete); found {
			problems = append(problems, c.String())
		}
	}
	return problems
}

func hostsOf(urls []string) (hosts []string) {
	for _, text := range urls {
		if parsed, err := url.Parse(text); err == nil {
			hosts = append(hosts, parsed.Host)
		}
	}
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

func (h Hosts) visitAll(ctx context.Context, st api.Status, hosts []string) []finding {
	all := make([]finding, len(hosts))
	var visits sync.WaitGroup
	for i, host := range hosts {
		visits.Go(func() { all[i] = h.visit(ctx, st, host) })
	}
	visits.Wait()

	for i, one := range all {
		switch {
		case h.DNS == nil:
		case one.inDNS:
			h.DNS[hosts[i]] = one.problem
		case one.resolved:
			h.DNS[hosts[i]] = ""
		}
	}
	return all
}

func (h Hosts) visit(ctx context.Context, st api.Status, host string) finding {
	if h.Kept { // DNS comes last, because a resolver remembers for long that a record was missing
		if found := h.checkHTTPS(ctx, st, host); found.problem != "" {
			return found
		}
	}

	var found finding
	switch problem := h.checkDNS(ctx, host); {
	case h.Kept && problem != "":
		return finding{problem: problem, patience: proxyPatience, inDNS: true}
	case problem != "":
		return finding{problem: problem, inDNS: true}
	case !h.Kept:
		found = h.checkHTTPS(ctx, st, host)
	}
	found.resolved = true
	return found
}

func (h Hosts) checkHTTPS(ctx context.Context, st api.Status, host string) finding {
	chain, err := h.handshake(ctx, host)
	switch {
	case err != nil && h.Balanced:
		const text = "https://%s does not answer through the load balancer: %s; `devctl verify` names a wrong setting there"
		return finding{problem: fmt.Sprintf(text, host, err), patience: balancerPatience}
	case timedOut(err) && h.Hosted:
		const text = "this machine gets no answer from port %d of %s: open that port in the firewall of your hosting company, " +
			"and check that devctl:endpoint does not limit its clients"
		return finding{problem: fmt.Sprintf(text, api.HTTPSPort, h.Endpoint)}
	case timedOut(err) && !h.Local:
		const text = "this machine gets no answer from port %d of %s: if it should, add it to devctl:endpoint.portCidrs"
		return finding{problem: fmt.Sprintf(text, api.HTTPSPort, h.Endpoint)}
	case err != nil:
		return finding{problem: fmt.Sprintf("https://%s does not answer on this machine: %s", host, err), patience: proxyPatience}
	case chain[0].VerifyHostname(nameOf(host)) != nil:
		return finding{problem: fmt.Sprintf("another server answers at https://%s", host)}
	}
	return h.checkCertificate(st, host, chain)
}

// checkCertificate judges what the proxies serve for a host, and what the status says about it.
func (h Hosts) checkCertificate(st api.Status, host string, chain []*x509.Certificate) finding {
	expired := h.Now().After(chain[0].NotAfter)
	why, isMissing := st.Conditions.Find(host, api.CodeHTTPSUnissued, api.CodeHTTPSStaging)
	missing := why.String()
	_, isIncomplete := st.Conditions.Find(host, api.CodeHTTPSIncomplete)
	_, ordering := st.Conditions.Find(host, api.CodeHTTPSOrdering)
	fromStack := h.verify(chain, h.stackRoots()) == nil

	switch {
	case ordering:
		return finding{problem: cmp.Or(missing, host+" still waits for its certificate"), patience: issuerPatience}
	case expired && !isMissing:
		return finding{problem: fmt.Sprintf("the certificate of %s has expired", host), lagging: true, failed: true}
	case isMissing:
		return finding{problem: missing, failed: true}
	case fromStack && st.ACME:
		return finding{problem: host + " still waits for a certificate that browsers trust", patience: issuerPatience}
	case fromStack, isIncomplete, h.Proxied, ingress.IsOriginCertificate(chain[0]):
		return finding{}
	}

	err := h.verify(chain, h.Roots)
	if _, noRoots := errors.AsType[x509.SystemRootsError](err); err == nil || noRoots {
		return finding{}
	}
	const text = "this machine does not trust the certificate of %s from %.80q, so browsers may not either"
	return finding{problem: fmt.Sprintf(text, host, chain[0].Issuer.CommonName), lagging: true}
}

func timedOut(err error) bool {
	failure, ok := errors.AsType[net.Error](err)
	return ok && failure.Timeout()
}

// nameOf returns a name that a host includes.
func nameOf(host string) string { return strings.Replace(host, "*", "any-name-of-the-wildcard", 1) }

// checkDNS returns why a public host does not lead to the stack, or "".
func (h Hosts) checkDNS(ctx context.Context, host string) string {
	if h.Local {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	own := append([]string{h.Endpoint}, h.Others...)
	wanted := strings.Join(own, ", ")
	addresses, err := h.Network.LookupHost(ctx, nameOf(host))
	foreign := lists.Filter(addresses, func(address string) bool { return !leadsTo(address, own) })
	slices.Sort(foreign)
	switch {
	case h.Balanced && (err != nil || len(foreign) < len(addresses)):
		return fmt.Sprintf("%s must only lead to the load balancer: point its A and AAAA records there", host)
	case h.Balanced:
	case err != nil:
		return fmt.Sprintf("this machine does not find %s in DNS yet: its record must lead to %s", host, wanted)
	case len(foreign) == 0:
	case len(foreign) < len(addresses):
		const text = "%s also leads to %s, so clients and certificates can fail: delete its A and AAAA records except for %s"
		return fmt.Sprintf(text, host, strings.Join(foreign, ", "), wanted)
	case !h.Proxied:
		const text = "%s leads to %s: point its DNS record at %s, or add your CDN to devctl:endpoint.trustedProxies"
		return fmt.Sprintf(text, host, strings.Join(foreign, ", "), wanted)
	}
	return ""
}

// leadsTo reports whether an address is one of these IPv4 addresses. A network with NAT64 puts them at the end of its own.
func leadsTo(address string, own []string) bool {
	parsed, err := netip.ParseAddr(address)
	if err != nil {
		return false
	}
	bytes := parsed.As16()
	return slices.Contains(own, netip.AddrFrom4([4]byte(bytes[12:])).String())
}

// handshake returns the certificates that clients get, the host's first. This machine need not trust them.
func (h Hosts) handshake(ctx context.Context, host string) ([]*x509.Certificate, error) {
	address := h.Endpoint
	if h.Local && gateway.IsLocalhost(host) {
		address = gateway.Loopback.String()
	}
	if h.Balanced {
		address = nameOf(host)
	}
	var chain []*x509.Certificate
	config := &tls.Config{ServerName: nameOf(host), InsecureSkipVerify: true}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		chain = state.PeerCertificates
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	conn, err := h.Network.DialTLS(ctx, net.JoinHostPort(address, fmt.Sprint(api.HTTPSPort)), config)
	if err != nil {
		return nil, err
	}
	_ = conn.Close() // nothing was sent
	return chain, nil
}

func (h Hosts) stackRoots() *x509.CertPool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(h.CA))
	return roots
}

// verify returns why a client with these roots refuses a chain.
func (h Hosts) verify(chain []*x509.Certificate, roots *x509.CertPool) error {
	options := x509.VerifyOptions{Roots: roots, Intermediates: x509.NewCertPool(), CurrentTime: h.Now()}
	for _, intermediate := range chain[1:] {
		options.Intermediates.AddCert(intermediate)
	}
	_, err := chain[0].Verify(options)
	return err
}
