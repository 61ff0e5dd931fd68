package redis

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"net"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/dial"
)

// Ask sends one command to a cluster through any member, follows redirections to other shards, and waits for a failover
// until ctx ends. encryption is nil for connections without TLS. The reply has the types of readValue.
func Ask(ctx context.Context, entry string, creds Credentials, encryption *tls.Config, words ...string) (any, error) {
	address := entry
	commands := []Command{words}
	retry := backoff.Backoff{Min: 2 * time.Millisecond, Max: time.Second}
	for {
		reply, err := askMember(ctx, address, creds, encryption, commands)

		refused, _ := errors.AsType[ReplyError](err)
		failed, ofNetwork := errors.AsType[*net.OpError](err)
		kind, rest, _ := strings.Cut(string(refused), " ")
		_, other, _ := strings.Cut(rest, " ")
		switch {
		case kind == "MOVED":
			address = other
			commands = []Command{words}
		case kind == "ASK":
			address = other
			commands = []Command{{"ASKING"}, words}
		case kind == "CLUSTERDOWN", kind == "TRYAGAIN", kind == "LOADING",
			address != entry && ofNetwork && failed.Op == "dial": // nothing was sent
			address = entry
			commands = []Command{words}
		default:
			return reply, err
		}

		if retry.Wait(ctx) != nil {
			return nil, err
		}
	}
}

// askMember sends commands over a new connection and returns the reply to the last one.
func askMember(ctx context.Context, address string, creds Credentials, encryption *tls.Config, commands []Command) (reply any, err error) {
	var conn net.Conn
	if encryption != nil { // through the endpoint, so there is no other address to try
		conn, err = dial.TLS(ctx, address, encryption)
	} else {
		const connectTimeout = 5 * AnswerTimeout // a relay takes several round trips
		conn, err = dial.Timeout(ctx, address, connectTimeout)
	}
	if err != nil {
		return nil, err
	}
	defer func() { _ = conn.Close() }()
	commands = append([]Command{{"HELLO", "3", "AUTH", creds.User, creds.Password}}, commands...)
	if err := send(ctx, conn, commands...); err != nil {
		return nil, err
	}
	for r := bufio.NewReader(conn); len(commands) > 0; commands = commands[1:] {
		if reply, err = readValue(r, MaxValue, 0); err != nil {
			return nil, err
		}
	}
	return reply, nil
}
