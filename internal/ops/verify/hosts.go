package verify

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/dial"
	"devctl/internal/ops"
)

const (
	// answerTimeout is how long a host or a database may take to answer.
	answerTimeout = 20 * time.Second
	atOnce        = 8
)

// tryAll runs a few attempts at a time, and returns all their errors.
func tryAll(attempts []func() error) error {
	errs := make([]error, len(attempts))
	var running errgroup.Group
	running.SetLimit(atOnce)
	for i, attempt := range attempts {
		running.Go(func() error {
			errs[i] = attempt()
			return nil
		})
	}
	_ = running.Wait() // none fails
	return errors.Join(errs...)
}

// hosts requests each URL of the stack's services, at each address of the endpoint.
func (t Trial) hosts(ctx context.Context) (string, error) {
	var requests []func() error
	addresses := t.Outputs.ClientAddresses()
	for _, s := range t.status.Services {
		if s.Instances == 0 || s.Environment != "" {
			continue
		}
		for _, url := range s.URLs {
			for _, address := range addresses {
				requests = append(requests, func() error {
					err := request(ctx, url, t.dialerOf(address))
					if err != nil {
						err = fmt.Errorf("request %s at %s: %w", url, address, err)
					}
					return ops.WithNext(err, "%s and %s show more", "status", "logs "+s.Name)
				})
			}
		}
	}
	if len(requests) == 0 {
		return "", skipped("no service has a host")
	}
	if key := t.Spec.Endpoint.PortCIDRs.KeyOfTCP(api.HTTPSPort); t.isClosed(ctx, key, api.HTTPSPort) {
		return "", errClosed
	}
	return ops.Count(len(requests)/len(addresses), "URL answers", "URLs answer") + " over HTTPS", tryAll(requests)
}

// dialer opens a connection, as http.Transport needs it.
type dialer = func(ctx context.Context, network, address string) (net.Conn, error)

// dialerOf connects to one address of the endpoint, whatever DNS says. No server may answer for another.
func (t Trial) dialerOf(host string) dialer {
	address := net.JoinHostPort(host, strconv.Itoa(api.HTTPSPort))
	return func(ctx context.Context, network, _ string) (net.Conn, error) {
		if len(t.Outputs.Addresses) > 1 {
			return new(net.Dialer).DialContext(ctx, network, address)
		}
		return dial.Context(ctx, network, address)
	}
}

// anyName replaces the wildcard in a URL.
func anyName(url string) string { return strings.Replace(url, "*", "devctl-verify", 1) }

// request accepts each status below 500, and follows no redirect. It sends no secret, so this machine need not trust
// the certificate's issuer.
func request(ctx context.Context, url string, connect dialer) error {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, anyName(url), nil)
	if err != nil {
		return err
	}
	req.Header.Set("User-Agent", "devctl-verify")
	web := http.Transport{DialContext: connect, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}
	resp, err := web.RoundTrip(req)
	if errors.Is(err, context.DeadlineExceeded) {
		return errors.New("it does not answer")
	}
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	switch certificate := resp.TLS.PeerCertificates[0]; {
	case resp.StatusCode >= http.StatusInternalServerError:
		return fmt.Errorf("the answer is %d %s", resp.StatusCode, http.StatusText(resp.StatusCode))
	case time.Now().After(certificate.NotAfter):
		return errors.New("its certificate has expired")
	default:
		return certificate.VerifyHostname(req.URL.Hostname())
	}
}
