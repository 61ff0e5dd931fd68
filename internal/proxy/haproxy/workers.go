package haproxy

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"strings"
	"time"

	"devctl/internal/base/lists"
	"devctl/units"
)

// worker is a process of the HAProxy in front of the services. An old one is from before a reload, and runs until its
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

func oldWorkers(ctx context.Context, sock string) ([]worker, error) {
	all, err := workers(ctx, sock)
	return lists.Filter(all, func(w worker) bool { return w.old }), err
}

// ask sends one command. If the process has ended, the master answers with a message.
func (w worker) ask(ctx context.Context, command string) (string, error) {
	return ask(ctx, w.sock, "@!"+w.pid+" "+command+";quit")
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
func (r *Retirement) Step(ctx context.Context, sock, config string, now time.Time) error {
	old, err := oldWorkers(ctx, sock)
	if err != nil {
		return err
	}
	since := map[string]time.Time{}
	for _, w := range old {
		since[w.pid] = now
		if first, known := r.since[w.pid]; known {
			since[w.pid] = first
		}
	}
	r.since = since
	staying := lists.Filter(old, func(w worker) bool { return now.Sub(since[w.pid]) >= idleStay })
	surplus := staying[min(len(staying), maxOldWorkers):]
	if _, err := disconnect(ctx, surplus, func(session) bool { return true }); err != nil {
		return err
	}
	overdue := lists.Filter(old, func(w worker) bool { return now.Sub(since[w.pid]) >= visitorsStay })
	lasting := map[string]bool{serversBackend: true, "encrypted": true, "decrypted": true}
	for _, db := range Databases(config) {
		lasting[db.backend] = true
	}
	_, err = disconnect(ctx, overdue, func(s session) bool { return !lasting[s.backend] && !isOfService(s.source) })
	return err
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
	_, rest, _ := strings.Cut(info, "\nPid: ")
	pid, _, _ := strings.Cut(rest, "\n")
	return pid
}
