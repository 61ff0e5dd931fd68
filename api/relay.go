package api

import (
	"context"
	"errors"
	"net/http"
	"time"
)

// relayPatience is how long a read waits for one controller before it also asks the next. A lost machine does not close its connections.
const relayPatience = 1500 * time.Millisecond

// Relay sends a request with any path and query, and returns the response if it is a success. Close its body, and then end ctx.
//
// A change is repeated like any other call, until ctx ends. A read asks each controller once at most, and takes the first answer.
func (c *Client) Relay(ctx context.Context, method, uri string, body []byte) (resp *http.Response, err error) {
	if method == http.MethodGet && len(c.endpoints) > 0 {
		return c.race(ctx, uri)
	}
	err = c.try(ctx, func(endpoint string) (err error) {
		attempt, cancel := context.WithCancel(ctx)
		defer time.AfterFunc(requestTimeout, cancel).Stop()
		resp, err = c.send(attempt, endpoint, method, uri, body)
		return err
	})
	return resp, err
}

// race asks one more controller whenever one fails or is slow.
func (c *Client) race(ctx context.Context, uri string) (*http.Response, error) {
	type answer struct {
		endpoint int
		resp     *http.Response
		err      error
	}
	answers, decided := make(chan answer), make(chan struct{})
	defer close(decided)
	ask := func(n int) {
		resp, err := c.send(ctx, c.endpoints[n], http.MethodGet, uri, nil)
		select {
		case answers <- answer{n, resp, err}:
		case <-decided:
			if err == nil {
				resp.Body.Close()
			}
		}
	}
	c.mu.Lock()
	start := c.good
	c.mu.Unlock()
	var failures []error
	for i := 0; len(failures) < len(c.endpoints); i++ {
		if i < len(c.endpoints) {
			go ask((start + i) % len(c.endpoints))
		}
		select {
		case <-time.After(relayPatience):
		case a := <-answers:
			if _, again := errors.AsType[temporary](a.err); !again {
				c.prefer(a.endpoint)
				return a.resp, a.err
			}
			failures = append(failures, a.err)
		}
	}
	return nil, noAnswer(errors.New("all have failed"), failures)
}
