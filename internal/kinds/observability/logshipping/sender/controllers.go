package sender

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/nodecall"
	"devctl/internal/kinds/observability/logshipping/otlp"
)

const (
	dialTimeout = 2 * time.Second
	// relayTimeout is longer than a controller waits for the receiver.
	relayTimeout = otlp.Timeout + 5*time.Second
)

// Controllers posts batches through the stack's controllers. Only they know the receiver and its headers.
type Controllers struct {
	// Endpoints returns host:port of each, the preferred one first. On some clouds their addresses change.
	Endpoints func() ([]string, error)
	// TLS returns the node's certificate and the stack's CA.
	TLS func() (*tls.Config, error)

	current   string          // has passed on the last batch
	transport *http.Transport // connects to it
}

// Post tries one controller after the other, until one gets a response from the receiver.
func (c *Controllers) Post(ctx context.Context, body []byte) otlp.Receipt {
	if c.current != "" {
		receipt, err := c.ask(ctx, c.current, body)
		if err == nil && receipt.Status != 0 {
			return receipt
		}
		c.transport.CloseIdleConnections()
	}

	endpoints, err := c.connect()
	if err != nil {
		return otlp.Failure(err)
	}

	failure := otlp.Failure(errors.New("no controller is known"))
	relayed := false
	for _, endpoint := range endpoints {
		receipt, err := c.ask(ctx, endpoint, body)
		switch {
		case err == nil && receipt.Status != 0:
			c.current = endpoint
			return receipt
		case err == nil:
			failure = receipt
			relayed = true
		case !relayed: // the receiver's problem says more
			failure = otlp.Failure(fmt.Errorf("no controller passes them on: %w", err))
		}
	}

	return failure
}

// connect prepares new connections, and returns the controllers in the order in which to try them.
func (c *Controllers) connect() ([]string, error) {
	endpoints, err := c.Endpoints()
	if err != nil {
		return nil, fmt.Errorf("find the controllers: %w", err)
	}
	config, err := c.TLS()
	if err != nil {
		return nil, fmt.Errorf("load the node's certificate: %w", err)
	}

	if c.transport != nil {
		c.transport.CloseIdleConnections()
	}
	c.transport = &http.Transport{
		TLSClientConfig:     config,
		DialContext:         (&net.Dialer{Timeout: dialTimeout}).DialContext,
		TLSHandshakeTimeout: dialTimeout,
		IdleConnTimeout:     45 * time.Second, // before the controller closes it
	}

	if failed := slices.Index(endpoints, c.current); failed >= 0 {
		endpoints = slices.Concat(endpoints[failed+1:], endpoints[:failed+1])
	}
	c.current = ""

	return endpoints, nil
}

func (c *Controllers) ask(ctx context.Context, endpoint string, body []byte) (receipt otlp.Receipt, err error) {
	ctx, cancel := context.WithTimeout(ctx, relayTimeout)
	defer cancel()

	header := http.Header{}
	api.SetVersion(header)
	request := nodecall.Request{
		Method: http.MethodPost, URL: "https://" + endpoint + api.PathLogBatch, Header: header, Body: bytes.NewReader(body),
	}
	resp, err := request.Expect(ctx, c.transport, http.StatusOK)
	if err != nil {
		return receipt, err
	}
	defer resp.Body.Close()

	text, err := io.ReadAll(io.LimitReader(resp.Body, 4<<10))
	if err == nil {
		err = json.Unmarshal(text, &receipt)
	}
	if err != nil {
		return receipt, fmt.Errorf("read the response of %s: %w", endpoint, err)
	}

	return receipt, nil
}
