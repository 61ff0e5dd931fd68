package haproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/lists"
	"devctl/units"
)

// worker is a process of a Proxy. An old one is from before a reload, and runs until its
// last connection ends.
type worker struct {
	sock string // of the master process
	pid  string
	old  bool
}

// workerLine matches the processes that HAProxy lists as workers, each with its ID.
var workerLine = regexp.MustCompile(`(?m)^(\d+)\s+worker\s`)

// workers returns all processes, the newest first.
func workers(ctx context.Context, sock string) (all []worker, err error) {
	processes, err := ask(ctx, sock, "show proc;quit")
	if err != nil {
		return nil, err
	}
	current, old, _ := strings.Cut(processes, "# old workers")
	for _, found := range workerLine.FindAllStringSubmatch(current, -1) {
		all = append(all, worker{sock: sock, pid: found[1]})
	}
	for _, found := range workerLine.FindAllStringSubmatch(old, -1) {
		all = append(all, worker{sock: sock, pid: found[1], old: true})
	}
	return all, nil
}

// allWorkers is workers for an order that each process must get. During a reload, the master may not list the newest.
func allWorkers(ctx context.Context, sock string) ([]worker, error) {
	all, err := workers(ctx, sock)
	if err == nil && (len(all) == 0 || all[0].old) {
		return nil, errors.New("HAProxy is reloading")
	}
	return all, err
}

// setState stores a state for later processes, and gives it to those that run. The file comes first, because a reload
// can come at any time.
func setState(ctx context.Context, sock, name, text string, order func(worker) error) error {
	if err := atomicfile.Write(stateFile(sock, name), []byte(text), 0o444); err != nil {
		return fmt.Errorf("store the state %s of HAProxy: %w", name, err)
	}

	all, err := allWorkers(ctx, sock)
	if err != nil {
		return fmt.Errorf("set the state %s of HAProxy: %w", name, err)
	}
	for _, w := range all {
		if err := order(w); err != nil {
			return err
		}
	}
	return nil
}

func oldWorkers(ctx context.Context, sock string) ([]worker, error) {
	all, err := workers(ctx, sock)
	return lists.Filter(all, func(w worker) bool { return w.old }), err
}

// formerWorkers returns the old processes of other proxies. One that does not answer must not delay a failover.
func formerWorkers(ctx context.Context, socks []string) (all []worker) {
	for _, sock := range socks {
		old, _ := oldWorkers(ctx, sock)
		all = append(all, old...)
	}
	return all
}

// ask sends one command. It is no error if the process has ended: the answer is then a message of the master, or empty.
func (w worker) ask(ctx context.Context, command string) (string, error) {
	answer, err := ask(ctx, w.sock, "@!"+w.pid+" "+command+";quit")
	if err != nil && w.hasEnded(ctx) { // the master never answers a question that the process has not read
		return "", nil
	}
	return answer, err
}

// change sends a command that has no answer if it works.
func (w worker) change(ctx context.Context, command string) error {
	answer, err := w.ask(ctx, command)
	if refusal := strings.TrimSpace(answer); err == nil && refusal != "" {
		return fmt.Errorf("HAProxy answered %.100q", refusal)
	}
	return err
}

func (w worker) hasEnded(ctx context.Context) bool {
	all, err := allWorkers(ctx, w.sock)
	return err == nil && !slices.ContainsFunc(all, func(other worker) bool { return other.pid == w.pid })
}

// Limits for the processes from before a reload. Each takes memory.
const (
	visitorsStay  = time.Hour
	maxOldWorkers = 20
	// idleStay is how long an idle connection stays open. Until then, a process may only have such, and does not count.
	idleStay = 2 * time.Minute
)

// idleTimeout is the setting for idleStay.
var idleTimeout = fmt.Sprintf("timeout http-keep-alive %.0fm", idleStay.Minutes())

// Retirement ends the processes from before a reload. HAProxy's own limit would also close the connections of services
// and to databases, which many programs never open again.
type Retirement struct {
	since map[string]time.Time // when a process was first seen as old
}

// Step closes the sessions that have had their time. sock is the socket of the master process.
func (r *Retirement) Step(ctx context.Context, sock string, databases []Database, now time.Time) error {
	old, err := oldWorkers(ctx, sock)
	if err != nil {
		return err
	}

	since := map[string]time.Time{}
	for _, w := range old {
		since[w.pid] = cmp.Or(r.since[w.pid], now)
	}
	r.since = since
	olderThan := func(age time.Duration) []worker {
		return lists.Filter(old, func(w worker) bool { return now.Sub(since[w.pid]) >= age })
	}

	lasting := append(lists.Map(databases, func(db Database) string { return db.Backend }), serversBackend, "encrypted", "decrypted")
	lasts := func(s session) bool { return slices.Contains(lasting, s.backend) || isOfService(s.source) }
	if _, err := disconnect(ctx, olderThan(visitorsStay), func(s session) bool { return !lasts(s) }); err != nil {
		return err
	}

	ending, err := surplus(ctx, olderThan(idleStay), lasts)
	if err != nil {
		return err
	}
	_, err = disconnect(ctx, ending, func(session) bool { return true })
	return err
}

// surplus returns the processes above the limit. It chooses those without lasting sessions first, and then the oldest.
func surplus(ctx context.Context, old []worker, lasts func(session) bool) ([]worker, error) {
	if len(old) <= maxOldWorkers {
		return nil, nil
	}

	var needed, others []worker
	for _, w := range old {
		isNeeded, err := hasSession(ctx, []worker{w}, lasts)
		if err != nil {
			return nil, err
		}
		if isNeeded {
			needed = append(needed, w)
		} else {
			others = append(others, w)
		}
	}
	return append(needed, others...)[maxOldWorkers:], nil
}

func isOfService(source netip.Addr) bool {
	return netip.MustParsePrefix(units.ContainerNetwork).Contains(source) ||
		netip.MustParsePrefix(units.ServiceNetwork).Contains(source) // an older process has passed it on
}

// successor is the name of the server that leads to the newest process. An old one enables it, see waiting.lua.
const successor = "_successor"

// successorLine returns the line of that server. As a backup, it only gets clients while no instance passes its check.
func successorLine(addr string, port int, options ...string) string {
	if addr == "" {
		return ""
	}
	return serverLine(successor, addr, port, append(options, "disabled")...)
}

// passOn lets an old process send all further requests to the newest one. It keeps its idle connections, because it
// cannot tell them from new ones whose first request is on its way.
const passOn = "    use-server " + successor + " if { stopping }\n"

// Worker returns the ID of the newest worker process, or "" if the master at sock does not answer.
func Worker(ctx context.Context, sock string) string {
	info, _ := ask(ctx, sock, "@1 show info;quit") // it is empty during a reload
	return restOfLine(info, "\nPid: ")
}
