// Package nodecall sends requests to the programs on other nodes, such as agents. It follows no redirects.
package nodecall

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"strconv"
	"syscall"
	"time"

	"devctl/api"
)

// AgentAt returns the host and port of the agent on the node with this address.
func AgentAt(address string) string { return net.JoinHostPort(address, strconv.Itoa(api.AgentPort)) }

// AgentURL returns where that agent answers a path.
func AgentURL(address, path string) string { return "https://" + AgentAt(address) + path }

// Request is a request to a node.
type Request struct {
	Method string // "" is GET
	URL    string
	Header http.Header
	Body   io.Reader
	// Disrupts means that the node may go down afterwards. That would leave a dead connection for the next request.
	Disrupts bool
}

// Send returns the answer, whatever its status is. The caller closes its body.
func (r Request) Send(ctx context.Context, through http.RoundTripper) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, r.Method, r.URL, r.Body)
	if err != nil {
		return nil, fmt.Errorf("address a node: %w", err)
	}
	maps.Copy(req.Header, r.Header)
	req.Close = r.Disrupts
	return through.RoundTrip(req)
}

// Expect is Send, but any other status is an error that quotes the answer.
func (r Request) Expect(ctx context.Context, through http.RoundTripper, status int) (*http.Response, error) {
	resp, err := r.Send(ctx, through)
	if err != nil || resp.StatusCode == status {
		return resp, err
	}
	defer resp.Body.Close()
	reason, _ := io.ReadAll(io.LimitReader(resp.Body, 1<<10)) // the status says enough
	return nil, &Refusal{Status: resp.StatusCode, Reason: string(bytes.TrimSpace(reason))}
}

// Refusal is an answer with an unexpected status.
type Refusal struct {
	Status int
	Reason string
}

func (r *Refusal) Error() string { return fmt.Sprintf("it answers %d %s", r.Status, r.Reason) }

// knockTimeout is how long a machine's kernel may take to answer.
const knockTimeout = time.Second

// IsSilent reports whether the machine with this address neither accepts nor refuses a connection. A busy one does.
func IsSilent(ctx context.Context, address string) bool {
	conn, err := (&net.Dialer{Timeout: knockTimeout}).DialContext(ctx, "tcp", AgentAt(address))
	if err == nil {
		_ = conn.Close() // nothing was sent
	}
	return err != nil && !errors.Is(err, syscall.ECONNREFUSED) && ctx.Err() == nil
}
