package externalbalancer

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/proxy/haproxy"
)

const (
	probeTimeout = 10 * time.Second
	probePause   = 100 * time.Millisecond
)

// Trial sends requests through one port of a load balancer, to find its wrong settings.
type Trial struct {
	Address string // host:port
	TLS     bool   // it is the port for HTTPS
	Host    string // one of the stack's
	Servers []string
	// Proxied means that a CDN may be in front of the load balancer.
	Proxied bool
	// Patience is how long it may take until all servers have answered, and have had a check.
	Patience time.Duration
}

// Fault is a wrong setting at a load balancer.
type Fault struct {
	Symptom string
	Fix     string
}

func (f *Fault) Error() string { return f.Symptom }

// Run returns a *Fault, unless the error is from connecting.
func (t Trial) Run(ctx context.Context) error {
	var answered, checked []string
	for ends := time.Now().Add(t.Patience); len(lists.Without(t.Servers, checked)) > 0 && time.Now().Before(ends); {
		arrival, err := t.probe(ctx)
		if err != nil {
			return err
		}
		if fault := t.judge(arrival); fault != nil {
			return fault
		}
		answered = lists.Union(answered, []string{arrival.Server})
		if arrival.Checked {
			checked = lists.Union(checked, []string{arrival.Server})
		}
		if err := backoff.Sleep(ctx, probePause); err != nil {
			return err
		}
	}
	if missing := lists.Without(t.Servers, answered); len(missing) > 0 {
		return &Fault{
			Symptom: "no request reaches " + strings.Join(missing, ", "),
			Fix:     useAllServers,
		}
	}
	if unchecked := lists.Without(t.Servers, checked); len(unchecked) > 0 {
		return &Fault{
			Symptom: "it does not check the health port of " + strings.Join(unchecked, ", "),
			Fix:     useHealthPort,
		}
	}
	return nil
}

// Fixes for several symptoms.
const (
	useTCP   = "set the load balancer's protocol to TCP instead of HTTP or HTTPS"
	useProxy = "turn on the PROXY protocol at the load balancer"
	usePorts = "let the load balancer pass port 80 to port 80, and 443 to 443"
	// useRange does not name an observed address, because that of some companies changes.
	useRange = "put the range that your hosting company documents for its load balancers into " + Setting +
		" (often that of the servers' VPC)"
	useOwnAddress = "if the load balancer has client IP preservation, turn that off"
)

var (
	useAllServers = fmt.Sprintf("give the load balancer all servers as targets, with round robin, and let it reach their port %d; "+
		"with several zones, turn on cross-zone load balancing", HealthPort)
	useHealthPort = fmt.Sprintf("set the load balancer's health check to HTTP and port %d; "+
		"if it cannot check another port, use devctl:dns instead of a load balancer", HealthPort)
)

// judge returns what is wrong with the way of a request, or nil.
func (t Trial) judge(a haproxy.Arrival) *Fault {
	switch {
	case a.Forwarded && !t.Proxied, t.TLS && !a.Encrypted:
		return &Fault{Symptom: "it reads and changes the requests", Fix: useTCP}
	case !t.TLS && a.Encrypted:
		return &Fault{Symptom: "it passes plain requests to port 443", Fix: usePorts}
	case !a.Proxied:
		return &Fault{
			Symptom: "services see " + a.Client + " instead of the visitor's address",
			Fix:     t.fixSource(a.Client),
		}
	}
	return nil
}

// fixSource returns the fix for connections from an address that the servers do not take for the load balancer's.
func (t Trial) fixSource(source string) string {
	public, _, _ := net.SplitHostPort(t.Address) // the trial has connected to it
	if source == public {
		return fmt.Sprintf("add %s/32 to %s, and %s", source, Setting, useProxy)
	}

	fix := useRange + ", and " + useProxy
	if address, err := netip.ParseAddr(source); err == nil && !address.IsPrivate() { // it may be that of this machine
		fix += "; " + useOwnAddress
	}
	return fix
}

// probe sends one request on a connection of its own.
func (t Trial) probe(ctx context.Context) (haproxy.Arrival, error) {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", t.Address)
	if err != nil {
		return haproxy.Arrival{}, err
	}
	defer conn.Close()
	status, body, err := t.request(ctx, conn)
	if err != nil {
		return haproxy.Arrival{}, unanswered(err)
	}
	arrival, fromFront := haproxy.ParseArrival(body)
	switch {
	case fromFront:
		return arrival, nil
	case status == http.StatusBadRequest:
		return arrival, unexpectedHeader
	}
	return arrival, &Fault{Symptom: fmt.Sprintf("something else than the stack answers, with status %d", status), Fix: useTCP}
}

// unexpectedHeader is the fault of a PROXY header that the front takes for a request.
var unexpectedHeader = &Fault{
	Symptom: "the servers do not expect its PROXY header",
	Fix:     useRange + "; " + useOwnAddress,
}

// unanswered explains a connection that has ended without an answer.
func unanswered(err error) *Fault {
	if header, is := errors.AsType[tls.RecordHeaderError](err); is && string(header.RecordHeader[:]) == "HTTP/" {
		return &Fault{Symptom: "it answers HTTPS with plain HTTP", Fix: usePorts}
	}
	return &Fault{
		Symptom: fmt.Sprintf("the connection ends without an answer (%s)", err),
		Fix: useProxy + "; if it is on, check that each port leads to the same port, and that " + Setting +
			" has the load balancer's whole range; " + useOwnAddress,
	}
}

// request sends no secret, so this machine need not trust the certificate.
func (t Trial) request(ctx context.Context, conn net.Conn) (status int, body string, err error) {
	scheme := "http"
	if t.TLS {
		scheme = "https"
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, scheme+"://"+t.Host+haproxy.ProbePath, nil)
	if err != nil {
		return 0, "", err
	}
	web := http.Transport{
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return conn, nil },
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
	}
	resp, err := web.RoundTrip(req)
	if err != nil {
		return 0, "", err
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, 1<<10))
	return resp.StatusCode, string(text), err
}
