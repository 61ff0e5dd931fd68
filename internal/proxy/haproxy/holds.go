package haproxy

import (
	"context"
	_ "embed"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Stage says which clients of a database wait.
type Stage string

const (
	// Visitors holds the requests from outside to the services that use a database. Running requests can still end.
	Visitors Stage = "visitors"
	// All also holds the requests of other services, and new connections to the database.
	All Stage = "all"
)

// Hold lets the clients of the database with a port wait.
type Hold struct {
	Port  int
	Stage Stage
	Until time.Time
}

//go:embed waiting.lua
var waitingText string

func (p Proxy) waitingScript() api.File {
	return api.File{Path: p.file("waiting.lua"), Mode: 0o444, Content: waitingText}
}

// holdRule returns the rule that lets requests wait for some databases, if they match all conditions.
func holdRule(stage Stage, databases []int, conditions string) string {
	if len(databases) == 0 {
		return ""
	}
	ports := strings.Join(lists.Map(databases, strconv.Itoa), ",")
	return fmt.Sprintf("    http-request lua.hold %s %s if !{ date,sub(proc.holds_end) gt 0 }%s\n", stage, ports, conditions)
}

// holdRequests returns the rules of a listener for HTTP. Other services use its own address.
func (l Listener) holdRequests() string {
	if l.Address == "" {
		return holdRule(Visitors, l.Databases, "")
	}
	isCall := "{ dst " + l.Address + " }"
	return holdRule(Visitors, l.Databases, " !"+isCall) +
		holdRule(All, l.Databases, " "+isCall)
}

// SetHolds replaces the holds of all processes, and stores them for later ones. sock is the socket of the master process.
func SetHolds(ctx context.Context, sock string, holds []Hold) error {
	text := strings.Join(lists.Map(holds, func(h Hold) string {
		return fmt.Sprintf("%d:%s:%d", h.Port, h.Stage, h.Until.Unix())
	}), ",")

	return setState(ctx, sock, "holds", text, func(w worker) error {
		answer, err := w.ask(ctx, "set holds "+text)
		holdsNothing := w.old || strings.HasPrefix(answer, "Unknown command") // it may have ended, or has no listeners
		if err == nil && !holdsNothing && !strings.HasPrefix(answer, "Done.") {
			return fmt.Errorf("ask HAProxy to hold clients: it answered %.100q", answer)
		}
		return err
	})
}

// HasRequests reports whether one of the Users of a database works on a request that is younger than maxAge.
func HasRequests(ctx context.Context, sock string, users []string, maxAge time.Duration) (bool, error) {
	all, err := workers(ctx, sock)
	if err != nil {
		return false, err
	}
	return hasSession(ctx, all, func(s session) bool {
		isOf := func(user string) bool { return strings.HasPrefix(s.backend+".", user+".") || s.backend == user+"-h2" }
		return s.hasServer() && s.age < maxAge && slices.ContainsFunc(users, isOf)
	})
}
