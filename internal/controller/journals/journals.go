// Package journals merges the journals of several nodes into one stream.
package journals

import (
	"bufio"
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/base/journald"
)

const maxLine = 1 << 20 // bytes

// Merge reads the same part of the journal on several nodes.
type Merge struct {
	Request api.LogsRequest // without a node
	// Open returns the text of one node. Reading it must fail when ctx ends.
	Open func(ctx context.Context, req api.LogsRequest) (io.ReadCloser, error)
	// Nodes returns those that have lines now, and all that are alive. While it fails, the streams continue.
	Nodes func(ctx context.Context) (wanted, live []string, err error)
	// Pause is the time between two calls of Nodes, and between two attempts at a node.
	Pause time.Duration
}

// Lines returns the lines of these nodes, each node's in their order. If the request follows, so does the choice of nodes, until
// ctx ends. The channel is closed at the end.
func (m Merge) Lines(ctx context.Context, nodes []string) <-chan api.JournalLine {
	lines := make(chan api.JournalLine, 256)
	go func() {
		defer close(lines)
		m.run(ctx, nodes, func(line api.JournalLine) {
			select {
			case lines <- line:
			case <-ctx.Done():
			}
		})
	}()
	return lines
}

// run keeps one reader for each node. It stays while its node is alive, because an instance still logs when it is no longer assigned.
func (m Merge) run(ctx context.Context, wanted []string, send func(api.JournalLine)) {
	var readers sync.WaitGroup
	defer readers.Wait()

	stops := map[string]context.CancelFunc{}
	lost := map[string]time.Time{}
	for {
		for _, node := range wanted {
			if stops[node] == nil {
				reading, stop := context.WithCancel(ctx)
				stops[node] = stop
				req := m.Request
				req.Node = node
				req.Since = lost[node]
				readers.Go(func() { m.follow(reading, req, send) })
			}
		}

		if !m.Request.Follow || backoff.Sleep(ctx, m.Pause) != nil {
			return
		}
		now, live, err := m.Nodes(ctx)
		if err != nil {
			continue
		}
		wanted = now

		for node, stop := range stops {
			if !slices.Contains(live, node) { // a lost machine does not close its connection
				stop()
				delete(stops, node)
				lost[node] = time.Now()
				send(api.JournalLine{Node: node, Problem: "it sends no heartbeats"})
			}
		}
	}
}

// follow reads one node. After a failure, it reports the gap once, and continues after the last line.
func (m Merge) follow(ctx context.Context, req api.LogsRequest, send func(api.JournalLine)) {
	for reported := false; ; {
		last, err := m.read(ctx, req, send)
		if !last.IsZero() {
			req.Since, reported = last.Add(time.Second), false
		}
		if err != nil && !reported && ctx.Err() == nil {
			send(api.JournalLine{Node: req.Node, Problem: err.Error()})
			reported = true
		}
		if !req.Follow || backoff.Sleep(ctx, m.Pause) != nil {
			return
		}
	}
}

// read sends the lines of one request, and returns the time of the last one.
func (m Merge) read(ctx context.Context, req api.LogsRequest, send func(api.JournalLine)) (last time.Time, err error) {
	text, err := m.Open(ctx, req)
	if err != nil {
		return last, err
	}
	defer text.Close()
	lines := bufio.NewScanner(text)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		line := api.JournalLine{Node: req.Node, Time: last, Text: lines.Text()} // it may continue a message
		if parsed, starts := journald.Parse(line.Text); starts {
			line.Time = parsed.Time
			line.Text = parsed.Text
		}
		last = line.Time
		send(line)
	}
	if lines.Err() == nil && req.Follow {
		return last, errors.New("its agent has ended the stream")
	}
	return last, lines.Err()
}
