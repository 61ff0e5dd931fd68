package redis

import (
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"devctl/internal/api/nodecall"
	"devctl/internal/base/backoff"
)

// A Redis that runs a slow command responds to nothing, like a dead one. But its kernel still accepts connections and
// acknowledges keepalives, and the other processes of its node still respond.

// BusyLimit is how long a primary keeps its role while it is busy, or while only its process is frozen.
const BusyLimit = 30 * time.Second

// Presence says why a Redis does not respond.
type Presence int32

const (
	Unknown Presence = iota // the first check has not ended
	Busy                    // its process exists, and its node works
	Gone                    // its process has exited, or its node is unreachable or frozen
)

const (
	presencePause   = 250 * time.Millisecond // between two checks
	presenceTimeout = 500 * time.Millisecond // for a connection
	frozenTime      = 2 * time.Second        // of silence, after which an agent's node counts as frozen
	suspicionTime   = 15 * time.Second       // after the last question, until the checks stop
)

// Suspects tells busy servers from dead ones. The zero value is ready to use, by one caller at a time.
type Suspects struct {
	byAddress map[string]*suspect
}

// Presence returns the latest finding about a Redis (host:port) that does not respond. It never waits: the checks run
// in the background for as long as the questions continue.
func (all *Suspects) Presence(address string) Presence {
	maps.DeleteFunc(all.byAddress, func(_ string, s *suspect) bool { return s.ctx.Err() != nil })
	s := all.byAddress[address]
	if s == nil {
		s = watchSuspect(address)
		if all.byAddress == nil {
			all.byAddress = map[string]*suspect{}
		}
		all.byAddress[address] = s
	}
	s.expiry.Reset(suspicionTime)
	return Presence(s.presence.Load())
}

// suspect is the checks of one Redis.
type suspect struct {
	ctx      context.Context // ends with the expiry
	expiry   *time.Timer
	address  string
	presence atomic.Int32
	// conn stays open, because impatient clients soon fill a busy server's queue of new connections.
	conn net.Conn
}

func watchSuspect(address string) *suspect {
	ctx, stop := context.WithCancel(context.Background())
	s := &suspect{ctx: ctx, expiry: time.AfterFunc(suspicionTime, stop), address: address}
	go func() {
		defer s.disconnect()
		for ctx.Err() == nil {
			presence := Gone
			if s.processExists() && !s.nodeIsFrozen() {
				presence = Busy
			}
			s.presence.Store(int32(presence))
			_ = backoff.Sleep(ctx, presencePause)
		}
	}()
	return s
}

func (s *suspect) disconnect() {
	if s.conn != nil {
		_ = s.conn.Close() // nothing was written
		s.conn = nil
	}
}

// processExists reports whether the kernel still has the server's socket.
func (s *suspect) processExists() bool {
	if isIdle(s.conn) {
		return true
	}
	s.disconnect()

	dialer := net.Dialer{
		Timeout:         presenceTimeout,
		KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: time.Second, Interval: time.Second, Count: 2},
	}
	conn, err := dialer.DialContext(s.ctx, "tcp", s.address)
	s.conn = conn
	return err == nil
}

// nodeIsFrozen reports whether the node's agent accepts a connection and does not respond either. Where a firewall hides
// the agent, a frozen node counts as busy.
func (s *suspect) nodeIsFrozen() bool {
	host, _, _ := net.SplitHostPort(s.address) // it has just been dialed
	dialer := net.Dialer{Timeout: presenceTimeout}
	conn, err := dialer.DialContext(s.ctx, "tcp", nodecall.AgentAt(host))
	if err != nil {
		return false
	}
	defer conn.Close()

	// The agent refuses a request without TLS at once.
	_ = conn.SetDeadline(time.Now().Add(frozenTime))
	if _, err = io.WriteString(conn, "GET / HTTP/1.0\r\n\r\n"); err == nil {
		_, err = conn.Read(make([]byte, 1))
	}
	return errors.Is(err, os.ErrDeadlineExceeded)
}

// RunsScript reports whether an error is the reply of a Redis that has been running a script for some seconds.
func RunsScript(err error) bool {
	reply, ok := errors.AsType[ReplyError](err)
	return ok && strings.HasPrefix(string(reply), "BUSY ")
}
