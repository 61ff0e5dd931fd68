package api

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"
)

// EventHeartbeat is the interval of lines in an event stream. Without events, the line is empty. If a client receives
// nothing for three intervals, it assumes that the server is down.
const EventHeartbeat = 3 * time.Second

const maxEventLine = 1 << 20 // bytes

// Events calls f once for every event after the given sequence number, in order. It continues until ctx ends or f
// returns an error, which it returns. If a controller fails, it continues at the same event with the next one.
func (c *Client) Events(ctx context.Context, after int64, f func(Event) error) error {
	last := after
	err := c.try(ctx, func(endpoint string) error {
		return c.follow(ctx, endpoint, &last, f)
	})
	return wrap("follow events", err)
}

// errQuiet is the reason for giving up a stream without heartbeats.
var errQuiet = errors.New("the stream timed out")

// follow calls f for the events of one controller after *last. It sets *last to the last event that f received.
func (c *Client) follow(ctx context.Context, endpoint string, last *int64, f func(Event) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	quiet := time.AfterFunc(3*EventHeartbeat, func() { cancel(errQuiet) })
	defer quiet.Stop()
	resp, err := c.send(ctx, endpoint, http.MethodGet, PathEvents+"?after="+strconv.FormatInt(*last, 10), nil)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	lines := bufio.NewScanner(resp.Body)
	lines.Buffer(nil, maxEventLine)
	for lines.Scan() {
		quiet.Reset(3 * EventHeartbeat)
		if len(lines.Bytes()) == 0 {
			continue
		}
		var e Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			return fmt.Errorf("decode an event of %s: %w", endpoint, err)
		}
		if e.Seq <= *last {
			continue
		}
		if err := f(e); err != nil {
			return err
		}
		*last = e.Seq
	}
	if cause := context.Cause(ctx); errors.Is(cause, errQuiet) {
		return temporary{fmt.Errorf("follow events of %s: %w", endpoint, cause)}
	}
	return temporary{fmt.Errorf("follow events of %s: %w", endpoint, cmp.Or(lines.Err(), io.ErrUnexpectedEOF))}
}
