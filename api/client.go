package api

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/dial"
	"devctl/internal/base/version"
)

const (
	dialTimeout    = 2 * time.Second
	requestTimeout = 20 * time.Second // for one attempt at one controller
	callTimeout    = time.Minute      // for all attempts; enough to elect another leader on a busy machine
	retryPause     = 250 * time.Millisecond
	maxAnswer      = 128 << 20 // bytes; enough for two versions of MaxInstances
)

// Client calls the controllers of one stack. All of them give the same answers, so it keeps using one until that fails,
// and then tries the next. A call gives up after a minute, unless its context has a deadline. Streams have no such limit. It is
// safe for concurrent use.
type Client struct {
	// Caller is the value of CallerHeader. Set it before the first call.
	Caller string
	// App is the value of AppHeader. Set it before the first call.
	App string

	endpoints []string
	http      *http.Client
	timeout   time.Duration // of a call without a deadline

	mu       sync.Mutex
	good     int      // index of the endpoint to ask first
	upgraded []string // the endpoints that have answered with this version or a later one
}

// NewClient returns a client for the controllers at endpoints (host:port, at least one). It connects on the first call.
func NewClient(endpoints []string, config *tls.Config) *Client {
	return &Client{endpoints: endpoints, timeout: callTimeout, http: &http.Client{Transport: &http.Transport{
		DialTLSContext: func(ctx context.Context, _, address string) (net.Conn, error) {
			return dialController(ctx, address, config)
		},
		MaxIdleConnsPerHost: 2,
		// The server may need as long as for a full response.
		ExpectContinueTimeout: requestTimeout,
		IdleConnTimeout:       time.Minute,
	}}}
}

// dialController connects to a controller and checks the certificate for ControllerName, because certificates do not
// contain public addresses. Old certificates do not have that name. They stay valid for their address.
func dialController(ctx context.Context, address string, config *tls.Config) (net.Conn, error) {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return nil, err
	}
	conn, err := dialTLS(ctx, address, config, ControllerName)
	if _, ok := errors.AsType[x509.HostnameError](err); ok {
		return dialTLS(ctx, address, config, host)
	}
	return conn, err
}

func dialTLS(ctx context.Context, address string, config *tls.Config, name string) (net.Conn, error) {
	config = config.Clone()
	config.ServerName = name
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	return dial.TLS(ctx, address, config)
}

// Close closes idle connections.
func (c *Client) Close() { c.http.CloseIdleConnections() }

func wrap(action string, err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%s: %w", action, err)
}

// ask is call for a request with an answer. action names it in errors.
func (c *Client) ask[T any](ctx context.Context, action, method, path string, in any) (out T, err error) {
	err = c.call(ctx, method, path, in, &out)
	return out, wrap(action, err)
}

// temporary marks an error that another controller, or a later attempt, may not have.
type temporary struct{ error }

func (t temporary) Unwrap() error { return t.error }

// call sends one request and retries temporary errors.
func (c *Client) call(ctx context.Context, method, path string, in, out any) error {
	var body []byte
	if in != nil {
		var err error
		if body, err = json.Marshal(in); err != nil {
			return fmt.Errorf("encode request: %w", err)
		}
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, c.timeout)
		defer cancel()
	}
	return c.try(ctx, func(endpoint string) error {
		ctx, cancel := context.WithTimeout(ctx, requestTimeout)
		defer cancel()
		resp, err := c.send(ctx, endpoint, method, path, body)
		if err != nil {
			return err
		}
		defer resp.Body.Close()
		answer, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
		if err != nil {
			return temporary{fmt.Errorf("read the response of %s: %w", endpoint, err)}
		}
		if err := json.Unmarshal(answer, out); err != nil {
			return fmt.Errorf("decode the response of %s: %w", endpoint, err)
		}
		return nil
	})
}

// try calls attempt for one controller after the other, starting with the one that last answered. It stops when attempt
// succeeds, returns a permanent error, or ctx ends. In the last case, the error contains the last error of every
// controller.
func (c *Client) try(ctx context.Context, attempt func(endpoint string) error) error {
	if len(c.endpoints) == 0 {
		return errors.New("no controller is known")
	}
	failures := make([]error, len(c.endpoints))
	c.mu.Lock()
	start := c.good
	c.mu.Unlock()
	for i := 0; ; i++ {
		n := (start + i) % len(c.endpoints)
		err := attempt(c.endpoints[n])
		if ended := ctx.Err(); ended != nil && err != nil {
			if failures[n] == nil || !errors.Is(err, ended) {
				failures[n] = err
			}
			return noAnswer(ended, failures)
		}
		if _, again := errors.AsType[temporary](err); !again {
			c.prefer(n)
			return err
		}
		failures[n] = err
		if (i+1)%len(c.endpoints) != 0 {
			continue
		}
		if backoff.Sleep(ctx, retryPause) != nil {
			return noAnswer(ctx.Err(), failures)
		}
	}
}

// prefer asks an endpoint first from now on, unless that would leave an upgraded controller for an older one. While
// a newer one leads, such a controller may report for ever that the deployment is unfinished.
func (c *Client) prefer(n int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if slices.Contains(c.upgraded, c.endpoints[n]) || !slices.Contains(c.upgraded, c.endpoints[c.good]) {
		c.good = n
	}
}

// noteVersion remembers for prefer what an endpoint runs.
func (c *Client) noteVersion(endpoint, v string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !version.Before(v, version.Version) && !slices.Contains(c.upgraded, endpoint) {
		c.upgraded = append(c.upgraded, endpoint)
	}
}

// noAnswer returns the error for giving up. If a controller said why it cannot serve, that is the cause.
func noAnswer(ended error, failures []error) error {
	var said []error
	for _, f := range failures {
		if e, ok := errors.AsType[*Error](f); ok {
			return fmt.Errorf("%w (%w)", e, ended)
		}
		if f != nil {
			said = append(said, f)
		}
	}
	if len(said) == 0 {
		return ended
	}
	return fmt.Errorf("no controller answered (%w): %w", ended, errors.Join(said...))
}

// send sends one request to one controller and returns the response if it is a success.
func (c *Client) send(ctx context.Context, endpoint, method, path string, body []byte) (*http.Response, error) {
	return c.stream(ctx, endpoint, method, path, "application/json", bytes.NewReader(body))
}

// contentFile is the type of a body that is a file.
const contentFile = "application/octet-stream"

// stream is send for a body that may not fit into memory.
func (c *Client) stream(ctx context.Context, endpoint, method, path, kind string, body io.Reader) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "https://"+endpoint+path, body)
	if err != nil {
		return nil, fmt.Errorf("create request: %w", err)
	}
	if method != http.MethodGet {
		req.Header.Set("Content-Type", kind)
	}
	if kind == contentFile {
		req.Header.Set("Expect", "100-continue") // the server can refuse the request before the file is sent
	}
	return c.do(req, http.StatusOK)
}

// do sends a request to a controller, and returns the response if it has the wanted status.
func (c *Client) do(req *http.Request, want int) (*http.Response, error) {
	SetVersion(req.Header)
	if c.Caller != "" {
		req.Header.Set(CallerHeader, c.Caller)
	}
	if c.App != "" {
		req.Header.Set(AppHeader, c.App)
	}
	endpoint := req.URL.Host
	resp, err := c.http.Do(req)
	if err != nil {
		if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
			return nil, fmt.Errorf("%s is not a controller of this stack, or the stack has a new CA: %w", endpoint, err)
		}
		// crypto/tls does not export the type for an alert from the other side.
		if alert, ok := errors.AsType[*net.OpError](err); ok && alert.Op == "remote error" {
			return nil, fmt.Errorf("%s does not accept this certificate: %w", endpoint, err)
		}
		return nil, temporary{fmt.Errorf("ask %s: %w", endpoint, err)}
	}
	c.noteVersion(endpoint, VersionOf(resp.Header))
	if err := checkAnswerable(resp); err != nil {
		resp.Body.Close()
		return nil, err
	}

	// A server that rejects our version explains that in its own error.
	if resp.StatusCode == want {
		if err := CheckVersion("devctl", version.Version, "the controller", VersionOf(resp.Header)); err != nil {
			resp.Body.Close()
			return nil, err
		}
		return resp, nil
	}
	defer resp.Body.Close()
	return nil, refusal(resp)
}

func refusal(resp *http.Response) error {
	e := &Error{}
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxAnswer))
	if err != nil || json.Unmarshal(text, e) != nil || e.Message == "" {
		e.Message = "the controller answered " + resp.Status
	}
	e.Status = resp.StatusCode
	if e.Code == ErrorNoRoute {
		e.Message = "the controllers run an older devctl: " + e.Message
		e.Hint = "`devctl up` upgrades them."
	}
	if e.Status == http.StatusServiceUnavailable {
		return temporary{e}
	}
	return e
}
