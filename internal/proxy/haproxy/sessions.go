package haproxy

import (
	"context"
	"fmt"
	"math"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
)

// session is a connection, or a request.
type session struct {
	id              string     // an address in memory, which the next session may get
	peer            string     // the client's address and port, as HAProxy prints them
	source          netip.Addr // invalid if it comes from HAProxy itself, through a socket without an address
	backend, server string
	age             time.Duration
	connected       bool // to its server; until then, another one can get it
	connecting      bool // it waits for its server, or for the next attempt
}

func (s session) hasServer() bool { return s.server != "<none>" }

// is reports whether a later listing shows the same session.
func (s session) is(other session) bool { return s.id == other.id && s.peer == other.peer }

// sessionLine matches a line of "show sess". The last group is the state of the server's side.
var sessionLine = regexp.MustCompile(`(?m)^(0x[0-9a-f]+): .* src=(\S+) .* be=(\S+) srv=(\S+) .* age=(\S+) .* scb=\[(\d+),`)

// Numbers of that state. Those in between are the steps of connecting.
const (
	unassigned  = 0
	established = 8
)

// sessions returns those of clients. It leaves out questions to the runtime API, such as this one.
func (w worker) sessions(ctx context.Context) (all []session, err error) {
	text, err := w.ask(ctx, "show sess")
	for _, found := range sessionLine.FindAllStringSubmatch(text, -1) {
		if strings.Contains(found[0], " fe=GLOBAL ") {
			continue
		}

		source, _ := netip.ParseAddrPort(found[2])
		age, unknownUnit := time.ParseDuration(found[5])
		if unknownUnit != nil { // days
			age = math.MaxInt64
		}
		state, _ := strconv.Atoi(found[6]) // these are digits
		all = append(all, session{
			id: found[1], peer: found[2], source: source.Addr(), backend: found[3], server: found[4], age: age,
			connected:  state == established,
			connecting: state > unassigned && state < established,
		})
	}
	return all, err
}

// hasSession reports whether one of the processes has a matching session.
func hasSession(ctx context.Context, all []worker, matches func(session) bool) (bool, error) {
	for _, w := range all {
		sessions, err := w.sessions(ctx)
		if err != nil {
			return false, err
		}
		if slices.ContainsFunc(sessions, matches) {
			return true, nil
		}
	}
	return false, nil
}

// disconnect closes the matching sessions of some processes. It returns those that it had to leave, because they are
// connecting: HAProxy 3.0 would only close their server's side, and the client would wait for ever.
func disconnect(ctx context.Context, all []worker, matches func(session) bool) (connecting []session, err error) {
	for _, w := range all {
		sessions, err := w.sessions(ctx)
		if err != nil {
			return connecting, err
		}
		for _, s := range lists.Filter(sessions, matches) {
			if s.connecting {
				connecting = append(connecting, s)
			} else if err := w.close(ctx, s); err != nil {
				return connecting, err
			}
		}
	}
	return connecting, nil
}

// close closes a session, unless it has ended since it was listed. Its ID may belong to an unrelated one by now.
func (w worker) close(ctx context.Context, s session) error {
	details, err := w.ask(ctx, "show sess "+s.id)
	if err != nil {
		return err
	}
	head, _, _ := strings.Cut(details, "\n")
	if !slices.Contains(strings.Fields(head), "source="+s.peer) {
		return nil
	}
	_, err = w.ask(ctx, "shutdown session "+s.id)
	return err
}

const (
	// connectingPause is the time between two checks of sessions that are connecting.
	connectingPause = 50 * time.Millisecond
	// connectingLimit is more than a session tries one member of a database.
	connectingLimit = 3 * time.Second
)

// disconnectLater closes sessions that were connecting as soon as they get through. Most give up by themselves.
func disconnectLater(ctx context.Context, all []worker, connecting []session) {
	ctx, cancel := context.WithTimeout(ctx, connectingLimit)
	defer cancel()
	isOne := func(s session) bool { return slices.ContainsFunc(connecting, s.is) }
	for backoff.Sleep(ctx, connectingPause) == nil {
		if left, err := disconnect(ctx, all, isOne); err == nil && len(left) == 0 {
			return
		}
	}
}

// disconnectServers closes all sessions of servers that are down, in one step of the newest process. It first waits
// until those that are connecting have gone to another server.
func disconnectServers(ctx context.Context, newest worker, backend string, servers []string) error {
	ctx, cancel := context.WithTimeout(ctx, connectingLimit)
	defer cancel()
	connects := func(s session) bool {
		return s.connecting && s.backend == backend && slices.Contains(servers, s.server)
	}
	for {
		waits, err := hasSession(ctx, []worker{newest}, connects)
		if err != nil {
			return err
		}
		if !waits {
			break
		}
		if err := backoff.Sleep(ctx, connectingPause); err != nil {
			return fmt.Errorf("wait for the clients that still connect: %w", err)
		}
	}

	for _, server := range servers {
		if _, err := newest.ask(ctx, "shutdown sessions server "+backend+"/"+server); err != nil {
			return err
		}
	}
	return nil
}
