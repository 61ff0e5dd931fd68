package chaosprobe

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/dial"
)

// closeWait is how long a connection must stay open. The proxy accepts one even if it has no instance, and then closes it.
const closeWait = 300 * time.Millisecond

// address returns a port of the endpoint as host:port.
func (d Drill) address(port int) string {
	return net.JoinHostPort(d.Outputs.Endpoint.Address, strconv.Itoa(port))
}

// serviceProbes returns a probe for the endpoint, and for each URL and published TCP port of a service.
func (d Drill) serviceProbes(st api.Status) []*probe {
	web := d.transport()
	var out []*probe
	if len(d.Outputs.Addresses) == 0 { // servers close the stats page by default
		out = append(out, reading("endpoint", get(web, strings.TrimSuffix(st.Endpoint.StatsURL, "/stats")+"/livez")))
	}
	for _, s := range st.Services {
		if s.Instances == 0 {
			continue
		}
		name, before := "service "+s.Name, len(out)
		for _, url := range s.URLs {
			out = append(out, reading(name+" "+url, get(web, url)))
		}
		for _, p := range s.Ports {
			ask := connect(d.address(p.Published))
			if p.HTTP {
				ask = get(web, "http://"+d.address(p.Published))
			}
			if p.Published != 0 {
				out = append(out, reading(fmt.Sprintf("%s port %d", name, p.Published), ask))
			}
		}
		if len(out) == before {
			out = append(out, skipped(name, "it has no host and no published TCP port"))
		}
	}
	return out
}

// transport sends each request over a new connection to the endpoint, whatever DNS says about its host.
func (d Drill) transport() http.RoundTripper {
	roots, err := x509.SystemCertPool()
	if err != nil {
		roots = x509.NewCertPool()
	}
	roots.AppendCertsFromPEM([]byte(d.Outputs.CACert))
	return &http.Transport{
		DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots}, TLSHandshakeTimeout: requestTimeout,
		DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			_, port, _ := net.SplitHostPort(address)
			return dial.Timeout(ctx, net.JoinHostPort(d.Outputs.Endpoint.Address, port), requestTimeout)
		},
	}
}

// get accepts each status below 500, and follows no redirect.
func get(web http.RoundTripper, url string) func(context.Context) error {
	return func(ctx context.Context) error {
		req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
		if err != nil {
			return err
		}
		req.Header.Set("User-Agent", "devctl-chaos")
		resp, err := web.RoundTrip(req)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		if resp.StatusCode >= http.StatusInternalServerError {
			return fmt.Errorf("the answer has the status %d", resp.StatusCode)
		}
		return nil
	}
}

// connect sends nothing, because the protocol is unknown.
func connect(address string) func(context.Context) error {
	return func(ctx context.Context) error {
		conn, err := dial.Context(ctx, "tcp", address)
		if err != nil {
			return err
		}
		defer conn.Close()
		if err := conn.SetReadDeadline(time.Now().Add(closeWait)); err != nil {
			return err
		}
		if _, err := conn.Read(make([]byte, 1)); err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
			return fmt.Errorf("the connection was closed: %w", err)
		}
		return nil
	}
}
