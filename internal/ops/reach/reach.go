// Package reach waits until the hosts of a stack answer this machine, and says why one does not.
package reach

import (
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
	"devctl/internal/kinds/web/front"
	"devctl/internal/ops"
	"devctl/internal/proxy/gateway"
)

const (
	attemptTimeout   = 3 * time.Second
	proxyPatience    = 10 * time.Second // until a proxy has started
	issuerPatience   = time.Minute      // until an ACME server has issued a certificate
	balancerPatience = time.Minute      // until a load balancer has found the servers healthy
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
	Endpoint string   // its address
	CA       string   // the stack's, as PEM
	Local    bool     // the stack is on this machine, so its names are not in DNS
	Proxied  bool     // its names may lead to a CDN
	Others   []string // more addresses of the endpoint
	Kept     bool     // the controllers create its DNS records
	Hosted   bool     // it runs on the user's own servers, whose hosting company may have a firewall
	Balanced bool     // a load balancer is in front of it, whose address only DNS knows
}

// finding is why a host does not work. The zero value means that it does.
type finding struct {
	problem  string
	patience time.Duration // how long waiting may help
}

// Await waits while that can help one of the URLs. It returns the problems that are left. st is the latest status,
// and Await keeps its rows and problems up to date.
func (h Hosts) Await(ctx context.Context, st *api.Status, urls []string) (problems []string, _ error) {
	start, told := h.Now(), false
	for hosts := hostsOf(urls); len(hosts) > 0; {
		var waiting []string
		for i, found := range h.visitAll(ctx, *st, hosts) {
			switch {
			case h.Now().Sub(start) < found.patience:
				waiting = append(waiting, hosts[i])
			case found.problem != "" && !slices.Contains(problems, found.problem):
				problems = append(problems, found.problem)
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
		if latest, err := h.Stack.Status(ctx); err == nil { // the hosts may answer without the controllers
			st.Kinds, st.Problems = latest.Kinds, latest.Problems
		}
	}
	return problems, ctx.Err()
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
	return all
}

func (h Hosts) visit(ctx context.Context, st api.Status, host string) finding {
	if h.Kept { // DNS comes last, because a resolver remembers for long that a record was missing
		if found := h.checkHTTPS(ctx, st, host); found.problem != "" {
			return found
		}
	}
	switch problem := h.checkDNS(ctx, host); {
	case h.Kept && problem != "":
		return finding{problem, proxyPatience}
	case h.Kept || problem != "":
		return finding{problem: problem}
	}
	return h.checkHTTPS(ctx, st, host)
}

func (h Hosts) checkHTTPS(ctx context.Context, st api.Status, host string) finding {
	certificate, err := h.handshake(ctx, host)
	switch {
	case err != nil && h.Balanced:
		const text = "https://%s does not answer through the load balancer: %s; `devctl verify` names a wrong setting there"
		return finding{fmt.Sprintf(text, host, err), balancerPatience}
	case timedOut(err) && h.Hosted:
		const text = "this machine gets no answer from port %d of %s: open that port in the firewall of your hosting company, " +
			"and check that devctl:endpoint does not limit its clients"
		return finding{problem: fmt.Sprintf(text, api.HTTPSPort, h.Endpoint)}
	case timedOut(err) && !h.Local:
		const text = "this machine gets no answer from port %d of %s: if it should, add it to devctl:endpoint.portCidrs"
		return finding{problem: fmt.Sprintf(text, api.HTTPSPort, h.Endpoint)}
	case err != nil:
		return finding{fmt.Sprintf("https://%s does not answer on this machine: %s", host, err), proxyPatience}
	case certificate.VerifyHostname(nameOf(host)) != nil:
		return finding{problem: fmt.Sprintf("another server answers at https://%s", host)}
	case h.Now().After(certificate.NotAfter):
		return finding{problem: fmt.Sprintf("the certificate of %s has expired", host)}
	case !front.Ordered(st) || !h.fromStack(certificate):
		return finding{}
	}
	if problem, found := front.WhyUntrusted(st, host); found {
		return finding{problem: problem}
	}
	return finding{host + " still waits for a certificate that browsers trust", issuerPatience}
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

// handshake returns the certificate that clients get. This machine need not trust it.
func (h Hosts) handshake(ctx context.Context, host string) (*x509.Certificate, error) {
	address := h.Endpoint
	if h.Local && gateway.IsLocalhost(host) {
		address = gateway.Loopback.String()
	}
	if h.Balanced {
		address = nameOf(host)
	}
	var certificate *x509.Certificate
	config := &tls.Config{ServerName: nameOf(host), InsecureSkipVerify: true}
	config.VerifyConnection = func(state tls.ConnectionState) error {
		certificate = state.PeerCertificates[0]
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
	defer cancel()
	conn, err := h.Network.DialTLS(ctx, net.JoinHostPort(address, fmt.Sprint(api.HTTPSPort)), config)
	if err != nil {
		return nil, err
	}
	_ = conn.Close() // nothing was sent
	return certificate, nil
}

// fromStack reports whether the stack's CA has signed a certificate.
func (h Hosts) fromStack(certificate *x509.Certificate) bool {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(h.CA))
	_, err := certificate.Verify(x509.VerifyOptions{Roots: roots})
	return err == nil
}
