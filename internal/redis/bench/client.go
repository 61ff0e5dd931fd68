package bench

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"devctl/internal/base/dial"
	"devctl/internal/redis"
)

const (
	answerTimeout  = 30 * time.Second
	replicaTimeout = 20 * time.Second
	lastAnswer     = 3 * time.Second // how long a request may still take after an interrupt or a failure
	bufferSize     = 64 << 10
)

// client sends one request at a time over one connection. It prepares its requests and keeps no reply, because its own work would be
// part of the result.
type client struct {
	share      share
	size       Size
	sets, gets [][]byte // by key; a SET continues with value and expiry
	value      []byte
	expiry     []byte
	found      string // the first line of the reply to a GET
	maxWrites  int

	conn          net.Conn
	stream        *bufio.ReadWriter
	written, read int // requests so far
}

func newClient(s share, keys []string, size Size, value []byte, lifetime time.Duration, maxWrites int) *client {
	c := &client{
		share: s, size: size, value: value, maxWrites: maxWrites,
		expiry: bulk("EX", strconv.Itoa(int(lifetime.Seconds()))), found: fmt.Sprintf("$%d", size),
	}
	for _, key := range keys {
		c.sets = append(c.sets, append([]byte("*5\r\n"), bulk("SET", key)...))
		c.gets = append(c.gets, request("GET", key))
	}
	return c
}

// bulk encodes words of a request.
func bulk(words ...string) (out []byte) {
	for _, word := range words {
		out = fmt.Appendf(out, "$%d\r\n%s\r\n", len(word), word)
	}
	return out
}

func request(words ...string) []byte {
	return slices.Concat(fmt.Appendf(nil, "*%d\r\n", len(words)), bulk(words...))
}

func (c *client) connect(ctx context.Context, login redis.Credentials, encryption *tls.Config) (err error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	if c.conn, err = dial.TLS(ctx, c.share.address, encryption); err != nil {
		return err
	}
	c.stream = bufio.NewReadWriter(bufio.NewReaderSize(c.conn, bufferSize), bufio.NewWriterSize(c.conn, bufferSize))
	c.allow(askTimeout)
	return c.expect("+OK", request("AUTH", login.User, login.Password))
}

// allow limits the time for all further requests together.
func (c *client) allow(d time.Duration) {
	_ = c.conn.SetDeadline(time.Now().Add(d)) // if the connection is closed, the next request fails
}

// close waits for Redis, so that the next size finds the memory of this connection free.
func (c *client) close() error {
	if c.conn == nil {
		return nil
	}
	c.allow(lastAnswer)
	return errors.Join(c.expect("+OK", request("QUIT")), c.conn.Close())
}

// do sends the command for the next key. It only reads keys that it has written.
func (c *client) do(command Command) error {
	if command == Set {
		key := c.written % len(c.sets)
		c.written++
		return c.expect("+OK", c.sets[key], c.value, c.expiry)
	}
	c.read++
	if err := c.expect(c.found, c.gets[c.read%min(c.written, len(c.gets))]); err != nil {
		return err
	}
	_, err := c.stream.Discard(int(c.size) + len("\r\n"))
	return err
}

// awaitReplicas waits for them each time that the client has filled its part of the window.
func (c *client) awaitReplicas() error {
	every := max(1, int(window)/len(c.share.keys)/(int(c.size)+keyOverhead))
	if c.share.replicas == 0 || c.written%every != 0 {
		return nil
	}
	line, err := c.exchange(request("WAIT", fmt.Sprint(c.share.replicas), fmt.Sprint(replicaTimeout.Milliseconds())))
	if err != nil {
		return err
	}
	if n, _ := strconv.ParseInt(string(bytes.TrimPrefix(line, []byte(":"))), 10, 64); n < c.share.replicas {
		return fmt.Errorf("a replica of %s is more than %s behind", c.share.address, replicaTimeout)
	}
	return nil
}

// expect sends a request, and checks the first line of its reply.
func (c *client) expect(want string, parts ...[]byte) error {
	line, err := c.exchange(parts...)
	if err == nil && string(line) != want {
		err = fmt.Errorf("%s answers %.200q instead of %q", c.share.address, line, want)
	}
	return err
}

// exchange sends a request, and returns the first line of its reply. The line is valid until the next read.
func (c *client) exchange(parts ...[]byte) ([]byte, error) {
	for _, part := range parts {
		_, _ = c.stream.Write(part) // Flush returns the error
	}
	if err := c.stream.Flush(); err != nil {
		return nil, err
	}
	line, _, err := c.stream.ReadLine()
	if err != nil {
		return nil, fmt.Errorf("%s does not respond: %w", c.share.address, err)
	}
	if refusal, refused := bytes.CutPrefix(line, []byte("-")); refused {
		return nil, redis.ReplyError(refusal)
	}
	return line, nil
}
