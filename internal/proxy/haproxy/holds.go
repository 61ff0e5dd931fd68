package haproxy

import (
	"context"
	_ "embed"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/atomicfile"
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

// HoldsFile has the holds for the processes that start with a reload.
var HoldsFile = path.Join(path.Dir(api.ServicesProxySocket), "holds")

//go:embed waiting.lua
var waitingText string

var waitingScript = api.File{Path: path.Join(path.Dir(ServicesConfig), "waiting.lua"), Mode: 0o444, Content: waitingText}

// loadWaiting returns the global settings for that script.
func loadWaiting() string {
	return "    setenv DEVCTL_HOLDS " + HoldsFile + "\n    lua-load " + waitingScript.Path + "\n"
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

// SetHolds replaces the holds of all processes, and stores them in a file. sock is the socket of the master process.
func SetHolds(ctx context.Context, sock, file string, holds []Hold) error {
	text := strings.Join(lists.Map(holds, func(h Hold) string {
		return fmt.Sprintf("%d:%s:%d", h.Port, h.Stage, h.Until.Unix())
	}), ",")
	if err := atomicfile.Write(file, []byte(text), 0o444); err != nil {
		return fmt.Errorf("store the holds: %w", err)
	}
	all, err := allWorkers(ctx, sock)
	if err != nil {
		return fmt.Errorf("set the holds: %w", err)
	}
	for _, w := range all {
		answer, err := w.ask(ctx, "set holds "+text)
		if err != nil {
			return err
		}
		if !w.old && !strings.HasPrefix(answer, "Done.") { // an old one may have ended
			return fmt.Errorf("ask HAProxy to hold clients: it answered %.100q", answer)
		}
	}
	return nil
}

// holdLine matches a rule of holdRule for visitors, with its ports.
var holdLine = regexp.MustCompile(`(?m)^    http-request lua\.hold ` + string(Visitors) + ` (\S+)`)

// usersOf returns the backends of the services that use the database with a port.
func usersOf(config string, port int) (backends []string) {
	for section := range strings.SplitSeq(config, "\n\n") {
		found := holdLine.FindStringSubmatch(section)
		if found != nil && slices.Contains(strings.Split(found[1], ","), strconv.Itoa(port)) {
			name := strings.Fields(section)[1]
			backends = append(backends, name, name+"-h2")
		}
	}
	return backends
}

// HasRequests reports whether a service that uses the database with a port works on a request that is younger than maxAge.
func HasRequests(ctx context.Context, sock, config string, port int, maxAge time.Duration) (bool, error) {
	all, err := workers(ctx, sock)
	if err != nil {
		return false, err
	}
	users := usersOf(config, port)
	runs := func(s session) bool { return s.hasServer() && s.age < maxAge && slices.Contains(users, s.backend) }
	return hasSession(ctx, all, runs)
}
