package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	// loadTime is how long each load lasts. Before it, the same load runs for warmTime and does not count.
	loadTime = 2 * time.Second
	// warmTime leaves out the first half second. In that time, a load balancer that was idle before is at least a tenth
	// faster than one that checks its servers all the time. The benchmark measures connections that stay.
	warmTime = 600 * time.Millisecond
	// answerTime is how long a client waits for an answer before it fails.
	answerTime = 10 * time.Second

	valueSize = 64 // bytes
)

var value = strings.Repeat("v", valueSize)

// load describes what clients do: they repeat one command, a number of them at a time.
type load struct {
	op       string // SET or GET
	clients  int
	pipeline int
}

// rate is the result of a load.
type rate struct {
	perSecond float64       // commands
	p99       time.Duration // of one pipeline's round trip
}

// client does one round trip: a pipeline of commands, and all of its answers.
type client func() error

// measure runs the clients, which are connected, for warmTime and loadTime.
func measure(ctx context.Context, l load, clients []client) (rate, error) {
	took := make([][]time.Duration, len(clients))
	var all errgroup.Group
	start := time.Now().Add(warmTime)
	for i, roundTrip := range clients {
		all.Go(func() error {
			for begun := time.Now(); begun.Sub(start) < loadTime && ctx.Err() == nil; {
				if err := roundTrip(); err != nil {
					return err
				}
				now := time.Now()
				if begun.After(start) {
					took[i] = append(took[i], now.Sub(begun))
				}
				begun = now
			}
			return ctx.Err()
		})
	}
	if err := all.Wait(); err != nil {
		return rate{}, err
	}
	elapsed := time.Since(start)
	sorted := slices.Sorted(slices.Values(slices.Concat(took...)))
	if len(sorted) == 0 {
		return rate{}, fmt.Errorf("no round trip finished within %s", loadTime)
	}
	return rate{
		perSecond: float64(len(sorted)*l.pipeline) / elapsed.Seconds(),
		p99:       sorted[len(sorted)*99/100],
	}, nil
}

// plain measures a load of clients that do not support clusters. Each has one connection, and uses a key that its
// server owns.
func (l load) plain(ctx context.Context, a access, address string) (rate, error) {
	var clients []client
	for range l.clients {
		conn, err := net.DialTimeout("tcp", address, answerTime)
		if err != nil {
			return rate{}, err
		}
		defer conn.Close()
		if err := conn.SetDeadline(time.Now().Add(warmTime + loadTime + answerTime)); err != nil {
			return rate{}, err
		}
		roundTrip, err := l.on(conn, a)
		if err != nil {
			return rate{}, err
		}
		clients = append(clients, roundTrip)
	}
	return measure(ctx, l, clients)
}

// on logs in and finds a key that the server owns.
func (l load) on(conn net.Conn, a access) (client, error) {
	if answer, err := ask(conn, encode("AUTH", a.Username, a.Password)); err != nil || answer != "+OK\r\n" {
		return nil, fmt.Errorf("log in to %s: %q: %w", conn.RemoteAddr(), answer, err)
	}
	for _, key := range thirds {
		answer, err := ask(conn, encode("SET", key, value))
		if err != nil {
			return nil, err
		}
		if strings.HasPrefix(answer, "-MOVED") {
			continue
		}
		sent, expected := encode("SET", key, value), "+OK\r\n"
		if l.op == "GET" {
			sent, expected = encode("GET", key), fmt.Sprintf("$%d\r\n%s\r\n", valueSize, value)
		}
		request, want := []byte(strings.Repeat(sent, l.pipeline)), []byte(strings.Repeat(expected, l.pipeline))
		got := make([]byte, len(want))
		return func() error {
			if _, err := conn.Write(request); err != nil {
				return err
			}
			if _, err := io.ReadFull(conn, got); err != nil {
				return err
			}
			if !bytes.Equal(got, want) {
				return fmt.Errorf("%s answered %q", conn.RemoteAddr(), got)
			}
			return nil
		}, nil
	}
	return nil, errors.New("a primary owns none of the three test keys; the shards have changed")
}

// thirds are keys in the first, second and last third of a cluster's slots, and so in the three shards of the shipped
// stack.
var thirds = []string{"b", "c", "a"}

// encode returns a command in Redis' protocol.
func encode(words ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "*%d\r\n", len(words))
	for _, w := range words {
		fmt.Fprintf(&b, "$%d\r\n%s\r\n", len(w), w)
	}
	return b.String()
}

// ask sends one command and returns its answer of one line.
func ask(conn net.Conn, request string) (string, error) {
	if _, err := io.WriteString(conn, request); err != nil {
		return "", err
	}
	answer := make([]byte, 512)
	n, err := conn.Read(answer)
	return string(answer[:n]), err
}
