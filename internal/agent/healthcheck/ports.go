package healthcheck

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"os"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/sockets"
)

// portMapper is the port of Erlang's epmd, which listens before the program itself has started.
const portMapper = 4369

// portWatch notices when a container opens a port.
type portWatch struct {
	container container
	process   string // the directory of the container's first process in /proc
	counts    string // of its sockets, at the last look
	listed    time.Time
	known     map[netip.AddrPort]bool
}

// await returns when the container has opened another port, or at the given time.
func (w *portWatch) await(ctx context.Context, until time.Time) (opened bool, err error) {
	for {
		if !w.container.monitored() {
			return false, errEnded
		}
		if w.look() {
			return true, nil
		}

		left := time.Until(until)
		if left <= 0 {
			return false, nil
		}
		if err := backoff.Sleep(ctx, min(left, lookPause)); err != nil {
			return false, err
		}
	}
}

// look reports whether the container has a new listener. It lists the sockets rarely unless their number changes, because the kernel
// goes through those of the whole machine for that.
func (w *portWatch) look() (opened bool) {
	if w.process == "" {
		pid, err := os.ReadFile(w.container.pidFile)
		if err != nil { // the checks then only follow their pace
			return false
		}
		w.process = fmt.Sprintf("/proc/%s", bytes.TrimSpace(pid))
		w.known = map[netip.AddrPort]bool{}
	}

	counts := tcpInUse(w.process+"/net/sockstat") + " " + tcpInUse(w.process+"/net/sockstat6")
	if counts == w.counts && time.Since(w.listed) < maxPause { // a listener may have taken the place of a connection
		return false
	}
	w.counts = counts
	w.listed = time.Now()

	table, _ := sockets.Of(w.process) // a process that has ended has no listeners
	for _, s := range table {
		if s.State == sockets.Listening && s.Local.Port() != portMapper && !w.known[s.Local] {
			w.known[s.Local] = true
			opened = true
		}
	}
	return opened
}

// tcpInUse returns the number in a line such as "TCP: inuse 2 orphan 0".
func tcpInUse(file string) string {
	text, _ := os.ReadFile(file) // a kernel may lack IPv6
	for line := range bytes.Lines(text) {
		if words := bytes.Fields(line); len(words) > 2 && bytes.HasPrefix(line, []byte("TCP")) {
			return string(words[2])
		}
	}
	return ""
}
