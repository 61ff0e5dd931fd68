package redis

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"
)

// streamTimeout is how long a member may be silent while it sends or receives data. It forks first, which takes longer
// the more data it holds.
const streamTimeout = 30 * time.Second

// Copy returns the data of the member at address (host:port) in Redis' own file format, as of one moment. The member
// sends it as if to a new replica. The caller must read it to the end and close it.
func Copy(ctx context.Context, address string, creds Credentials) (io.ReadCloser, error) {
	c := NewClient(address, creds)
	// With rdb-only, the member closes the connection after the data. A replica would also get every later change.
	_, err := c.Do(ctx, Command{"REPLCONF", "rdb-only", "1", "capa", "eof"})
	if err == nil {
		stop := interruptible(ctx, c.conn)
		data := &transfer{Client: c, stop: stop}
		if err = data.begin(ctx); err == nil {
			return data, nil
		}
		stop()
	}
	c.Close()
	return nil, fmt.Errorf("copy the data of Redis at %s: %w", address, err)
}

// interruptible interrupts reads and writes on the connection when ctx ends, until stop is called.
func interruptible(ctx context.Context, conn net.Conn) (stop func() bool) {
	return context.AfterFunc(ctx, func() { _ = conn.SetDeadline(time.Unix(1, 0)) })
}

// transfer is the data that a member sends.
type transfer struct {
	*Client
	stop func() bool // stops watching the context
	data io.Reader
}

func (c *transfer) Close() error {
	c.stop()
	c.Client.Close()
	return nil
}

func (c *transfer) Read(p []byte) (int, error) { return c.data.Read(p) }

// begin requests the data and reads up to its start.
func (c *transfer) begin(ctx context.Context) error {
	in := idleLimited{ctx, c.conn, c.reader}
	if _, err := io.WriteString(c.conn, "PSYNC ? -1\r\n"); err != nil {
		return err
	}

	line, err := c.awaitHeader(in)
	if err != nil {
		return err
	}

	if mark, found := strings.CutPrefix(line, "$EOF:"); found {
		c.data = &untilMark{in: in, mark: []byte(mark), buffer: make([]byte, 64<<10)}
		return nil
	}
	size, err := strconv.ParseInt(line[1:], 10, 64)
	if err != nil {
		return fmt.Errorf("the data has the size %q", line)
	}
	c.data = io.LimitReader(in, size)
	return nil
}

// awaitHeader returns the line that announces the data.
func (c *transfer) awaitHeader(in idleLimited) (string, error) {
	for {
		if err := in.extend(); err != nil {
			return "", err
		}
		line, err := c.reader.ReadString('\n')
		if err != nil {
			return "", err
		}

		line = strings.TrimSpace(line) // an empty line means that the member has not forked yet
		switch {
		case strings.HasPrefix(line, "$"):
			return line, nil
		case strings.HasPrefix(line, "-"):
			return "", ReplyError(line[1:])
		}
	}
}

// idleLimited reads from a connection that may be silent for at most streamTimeout.
type idleLimited struct {
	ctx  context.Context
	conn net.Conn
	in   io.Reader
}

func (p idleLimited) extend() error {
	if err := p.conn.SetDeadline(time.Now().Add(streamTimeout)); err != nil {
		return err
	}
	return context.Cause(p.ctx) // ctx may have ended just before, and set its own deadline
}

func (p idleLimited) Read(b []byte) (int, error) {
	if err := p.extend(); err != nil {
		return 0, err
	}
	n, err := p.in.Read(b)
	if err != nil && p.ctx.Err() != nil {
		err = context.Cause(p.ctx)
	}
	return n, err
}

// untilMark reads data of unknown size, up to the mark at its end. Nothing follows the mark.
type untilMark struct {
	in         io.Reader
	mark       []byte
	buffer     []byte
	start, end int // read but not yet returned
}

func (m *untilMark) Read(p []byte) (int, error) {
	for m.end-m.start <= len(m.mark) {
		if bytes.Equal(m.buffer[m.start:m.end], m.mark) {
			return 0, io.EOF
		}
		m.end = copy(m.buffer, m.buffer[m.start:m.end])
		m.start = 0
		n, err := m.in.Read(m.buffer[m.end:])
		m.end += n
		if n == 0 && errors.Is(err, io.EOF) {
			return 0, io.ErrUnexpectedEOF
		} else if n == 0 && err != nil {
			return 0, err
		}
	}
	n := copy(p, m.buffer[m.start:m.end-len(m.mark)]) // the rest may be the mark
	m.start += n
	return n, nil
}

// CountKeys returns the number of keys that the members at the given addresses hold.
func CountKeys(ctx context.Context, addresses []string, creds Credentials) (int64, error) {
	var sum int64
	for _, address := range addresses {
		replies, err := Once(ctx, address, creds, Command{"DBSIZE"})
		if err != nil {
			return 0, fmt.Errorf("count the keys of Redis at %s: %w", address, err)
		}
		keys, err := strconv.ParseInt(replies[0], 10, 64)
		if err != nil {
			return 0, fmt.Errorf("count the keys of Redis at %s: %w", address, err)
		}
		sum += keys
	}
	return sum, nil
}
