package rehearsal

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/test/rehearsal/network"
)

// customer places orders in the shop over HTTPS, and remembers the confirmed ones. It is safe for concurrent use.
type customer struct {
	host   string
	client http.Client

	mu        sync.Mutex
	tried     int
	confirmed []string
}

func newCustomer(roots *x509.CertPool) *customer { return newCustomerOf(shopHost, roots) }

func newCustomerOf(host string, roots *x509.CertPool) *customer {
	return &customer{host: host, client: http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{
		DialContext:       dialer(network.Client).DialContext,
		TLSClientConfig:   &tls.Config{RootCAs: roots, ServerName: host},
		DisableKeepAlives: true,
	}}}
}

func (c *customer) request(ctx context.Context, method, url string) (string, error) {
	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return "", err
	}
	req.Host = c.host
	resp, err := c.client.Do(req)
	if err != nil {
		return "", err
	}
	defer func() { _ = resp.Body.Close() }()
	page, err := io.ReadAll(resp.Body)
	if resp.StatusCode != http.StatusOK {
		return "", fmt.Errorf("%s: %.100q", resp.Status, page)
	}
	return string(page), err
}

// order places an order at an address. It returns the confirmed orders that the answer lacks.
func (c *customer) order(ctx context.Context, address string) (lost []string, err error) {
	c.mu.Lock()
	c.tried++
	item := fmt.Sprintf("(%d)", c.tried)
	expected := append(slices.Clone(c.confirmed), item)
	c.mu.Unlock()

	page, err := c.request(ctx, http.MethodPost, "https://"+address+"/?item="+item)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.confirmed = append(c.confirmed, item)
	return slices.DeleteFunc(expected, func(item string) bool { return strings.Contains(page, item) }), nil
}

// keepOrdering places orders at the addresses in turn, until it is stopped.
func (c *customer) keepOrdering(ctx context.Context, addresses []string) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var ordering sync.WaitGroup
	ordering.Go(func() {
		pace := time.Tick(400 * time.Millisecond)
		for i := 0; ctx.Err() == nil; i++ {
			_, _ = c.order(ctx, addresses[i%len(addresses)]) // it may fail during a fault
			<-pace
		}
	})
	return func() {
		cancel()
		ordering.Wait()
	}
}
