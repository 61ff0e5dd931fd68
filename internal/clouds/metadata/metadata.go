// Package metadata asks a cloud's metadata service what a machine cannot know from its configuration: its identity,
// location and permissions. The service responds on the machine itself, at a link-local address.
package metadata

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/hashicorp/go-retryablehttp"
)

// KeyURL is the environment variable with another URL for the service.
const KeyURL = "DEVCTL_METADATA_URL"

// Base returns the URL of the service, without a slash at the end.
func Base() string {
	return strings.TrimRight(cmp.Or(os.Getenv(KeyURL), "http://169.254.169.254"), "/")
}

// Machine is what a metadata service reports about the machine that asks.
type Machine struct {
	ID      string // of the instance or droplet
	Region  string
	Zone    string // the region if the cloud has no zones
	Address string // private IPv4
}

// Check rejects invalid values, because an incomplete answer must not become an incomplete identity.
func (m Machine) Check() (Machine, error) {
	for name, value := range map[string]string{"ID": m.ID, "region": m.Region, "zone": m.Zone} {
		if value == "" || strings.ContainsFunc(value, func(r rune) bool { return r <= ' ' || r == '=' || r > '~' }) {
			return Machine{}, fmt.Errorf("the metadata service returned an invalid %s: %q", name, value)
		}
	}
	if a, err := netip.ParseAddr(m.Address); err != nil || !a.Is4() {
		return Machine{}, fmt.Errorf("the metadata service returned an invalid private address: %q", m.Address)
	}
	return m, nil
}

const (
	requestTimeout = 2 * time.Second // the service is on the machine: it responds at once or not at all
	maxAnswer      = 64 << 10        // bytes
)

// ErrNone means that the requested value does not exist.
var ErrNone = errors.New("not found")

// client never uses a proxy, because the service is for this machine only. It retries, because the service limits its rate.
var client = &retryablehttp.Client{
	RetryMax: 2, RetryWaitMin: 100 * time.Millisecond, RetryWaitMax: time.Second,
	CheckRetry: retryablehttp.DefaultRetryPolicy, Backoff: retryablehttp.DefaultBackoff, ErrorHandler: retryablehttp.PassthroughErrorHandler,
	HTTPClient: &http.Client{
		Timeout:       requestTimeout,
		Transport:     &http.Transport{Proxy: nil, MaxIdleConns: 1, IdleConnTimeout: 5 * time.Second},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	},
}

// Ask sends a request and returns the text of the response.
func Ask(ctx context.Context, method, url string, header http.Header) (string, error) {
	req, err := retryablehttp.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return "", fmt.Errorf("ask the metadata service: %w", err)
	}
	req.Header = header
	resp, err := client.Do(req)
	if err != nil {
		return "", fmt.Errorf("ask the metadata service: %w", err)
	}
	defer func() { _ = resp.Body.Close() }()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	switch {
	case err != nil:
		return "", fmt.Errorf("ask the metadata service for %s: %w", req.URL.Path, err)
	case resp.StatusCode == http.StatusNotFound:
		return "", fmt.Errorf("ask the metadata service for %s: %w", req.URL.Path, ErrNone)
	case resp.StatusCode != http.StatusOK:
		return "", fmt.Errorf("ask the metadata service for %s: %s", req.URL.Path, resp.Status)
	}
	return strings.TrimSpace(string(text)), nil
}
