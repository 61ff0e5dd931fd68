package redis

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"devctl/internal/base/dial"
	"devctl/internal/base/lists"
)

// AnswerTimeout is how long one member may take for any request. After that it counts as not responding.
const AnswerTimeout = time.Second

// maxReply is the maximum size of a string in a reply, in bytes.
const maxReply = 16 << 20

// Credentials are an ACL user and its password.
type Credentials struct{ User, Password string }

// Client speaks RESP 2 with one Redis over one connection, which it opens on first use. A full client library would
// cost the agent 2 MB of resident memory and make the daemon 8 MB larger, for a few commands.
type Client struct {
	Timeout time.Duration // for each call of Do

	address string // host:port
	creds   Credentials
	conn    net.Conn
	reader  *bufio.Reader
}

// NewClient returns a client of the Redis at address (host:port). It does not connect yet.
func NewClient(address string, creds Credentials) *Client {
	return &Client{address: address, creds: creds, Timeout: AnswerTimeout}
}

// Close closes the connection, if there is one.
func (c *Client) Close() {
	if c.conn != nil {
		_ = c.conn.Close() // there is nothing left to write
		c.conn = nil
	}
}

// Address returns where the client connects to (host:port).
func (c *Client) Address() string { return c.address }

// Credentials returns the user that the client logs in as.
func (c *Client) Credentials() Credentials { return c.creds }

// Connected reports whether the client has a connection.
func (c *Client) Connected() bool { return c.conn != nil }

// Subscribe calls report when it has subscribed to a channel, and for each message. It returns when the connection or ctx ends.
func (c *Client) Subscribe(ctx context.Context, channel string, report func()) {
	if _, err := c.Do(ctx, Command{"SUBSCRIBE", channel}); err != nil {
		return
	}
	conn := c.conn
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	for err := conn.SetDeadline(time.Time{}); err == nil; _, err = readReply(c.reader) {
		report()
	}
}

// Reuse returns c as a client of this server. It keeps the connection if that leads there, and the server has not closed it.
func (c *Client) Reuse(address string, creds Credentials) *Client {
	if c.address != address || c.creds != creds || !isIdle(c.conn) {
		c.Close()
		*c = *NewClient(address, creds)
	}
	return c
}

// isIdle reports whether a connection is open, with nothing to read.
func isIdle(c net.Conn) (idle bool) {
	conn, open := c.(syscall.Conn)
	if !open {
		return false
	}
	raw, err := conn.SyscallConn()
	return err == nil && raw.Control(func(fd uintptr) {
		_, err := syscall.Read(int(fd), make([]byte, 1)) // the socket does not block
		idle = errors.Is(err, syscall.EAGAIN)
	}) == nil && idle
}

// Command is a command and its arguments.
type Command []string

// Do sends the commands together and returns the replies, integers as text. If Redis rejects commands, Do returns the
// first error as a ReplyError. After any other error the next call opens a new connection.
func (c *Client) Do(ctx context.Context, commands ...Command) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	if c.conn == nil {
		conn, err := dial.Context(ctx, "tcp", c.address)
		if err != nil {
			return nil, err
		}
		c.conn = conn
		c.reader = bufio.NewReader(conn)
		if _, err := c.exchange(ctx, Command{"AUTH", c.creds.User, c.creds.Password}); err != nil {
			c.Close()
			return nil, fmt.Errorf("authenticate as %q: %w", c.creds.User, err)
		}
	}
	replies, err := c.exchange(ctx, commands...)
	if _, answered := errors.AsType[ReplyError](err); err != nil && !answered {
		c.Close()
	}
	return replies, err
}

// Once sends commands over a new connection, which it closes.
func Once(ctx context.Context, address string, creds Credentials, commands ...Command) ([]string, error) {
	c := NewClient(address, creds)
	defer c.Close()
	return c.Do(ctx, commands...)
}

func (c *Client) exchange(ctx context.Context, commands ...Command) ([]string, error) {
	if err := send(ctx, c.conn, commands...); err != nil {
		return nil, err
	}
	replies := make([]string, len(commands))
	var refused error
	for i := range commands {
		reply, err := readReply(c.reader)
		if refusal, ok := errors.AsType[ReplyError](err); ok {
			if refused == nil {
				refused = refusal
			}
		} else if err != nil {
			return nil, err
		}
		replies[i] = reply
	}
	return replies, refused
}

// send writes commands. Reading their replies must also end before ctx does.
func send(ctx context.Context, conn net.Conn, commands ...Command) error {
	deadline, _ := ctx.Deadline()
	if err := conn.SetDeadline(deadline); err != nil {
		return err
	}
	var request strings.Builder
	for _, words := range commands {
		fmt.Fprintf(&request, "*%d\r\n", len(words))
		for _, word := range words {
			fmt.Fprintf(&request, "$%d\r\n%s\r\n", len(word), word)
		}
	}
	_, err := io.WriteString(conn, request.String())
	return err
}

// ReplyError is an error that Redis replied with.
type ReplyError string

func (e ReplyError) Error() string { return string(e) }

// readReply reads one reply as text. The elements of an array become lines.
func readReply(r *bufio.Reader) (string, error) {
	reply, err := readValue(r, maxReply, 0)
	if err == nil && reply == nil {
		err = ReplyError("reply is null")
	}
	if err != nil {
		return "", err
	}
	return Text(reply), nil
}

// Text formats a reply of Ask. The elements of an array become lines.
func Text(reply any) string {
	elements, ok := reply.([]any)
	if !ok {
		return fmt.Sprint(reply)
	}
	lines := lists.Map(elements, Text)
	return strings.Join(lines, "\n")
}

// maxDepth is the maximum depth of nested arrays in a reply.
const maxDepth = 8

// readValue reads one reply of RESP 2 or 3: nil, a bool, a json.Number, a string, []any or map[string]any. No string may
// be larger than limit.
func readValue(r *bufio.Reader, limit, depth int) (any, error) {
	line, err := r.ReadSlice('\n')
	if err != nil {
		return nil, fmt.Errorf("read reply: %w", err)
	}
	if len(line) < 3 || line[len(line)-2] != '\r' {
		return nil, fmt.Errorf("reply %q is not RESP", line)
	}

	kind := line[0]
	text := string(line[1 : len(line)-2])
	switch kind {
	case '+':
		return text, nil
	case ':', ',', '(':
		if _, err := strconv.ParseFloat(text, 64); err != nil || !json.Valid([]byte(text)) {
			return text, nil // for example "inf"
		}
		return json.Number(text), nil
	case '-':
		return nil, ReplyError(text)
	case '_':
		return nil, nil
	case '#':
		return text == "t", nil
	}

	// All other kinds start with their size.
	size, err := strconv.Atoi(text)
	if err != nil {
		return nil, fmt.Errorf("reply %q has no valid size", line)
	}
	switch kind {
	case '$', '=':
		if size == -1 {
			return nil, nil
		}
		body, err := readString(r, size, limit)
		if kind == '=' && len(body) > 3 {
			body = body[4:] // the format, for example "txt:"
		}
		return body, err
	case '*', '~', '%':
		if size == -1 {
			return nil, nil
		}
		if depth == maxDepth {
			return nil, fmt.Errorf("reply has arrays at depth %d", depth)
		}
		if kind != '%' {
			return readArray(r, size, limit, depth+1)
		}
		return readMap(r, size, limit, depth+1)
	default:
		return nil, fmt.Errorf("reply of unexpected kind %q", kind)
	}
}

func readMap(r *bufio.Reader, size, limit, depth int) (map[string]any, error) {
	pairs, err := readArray(r, 2*size, limit, depth)
	all := map[string]any{}
	for pair := range slices.Chunk(pairs, 2) {
		all[fmt.Sprint(pair[0])] = pair[1]
	}
	return all, err
}
func readString(r *bufio.Reader, size, limit int) (string, error) {
	if size < 0 || size > limit {
		return "", fmt.Errorf("reply of size %d", size)
	}
	body, err := io.ReadAll(io.LimitReader(r, int64(size)+2))
	if err != nil {
		return "", fmt.Errorf("read reply of %d bytes: %w", size, err)
	}
	if len(body) != size+2 || string(body[size:]) != "\r\n" {
		return "", fmt.Errorf("reply of %d bytes ends early", size)
	}
	return string(body[:size]), nil
}

func readArray(r *bufio.Reader, count, limit, depth int) ([]any, error) {
	all := []any{}
	for range count {
		element, err := readValue(r, limit, depth)
		if err != nil {
			return nil, err
		}
		all = append(all, element)
	}
	return all, nil
}
