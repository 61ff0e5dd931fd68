package readiness

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/http"
	"os"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/agent/usage"
	"devctl/internal/base/liveness"
	"devctl/internal/base/sockets"
)

// Machine is the real Node.
type Machine struct {
	Crashes
	Address string
}

const (
	dialTimeout = 500 * time.Millisecond
	acceptTime  = 20 * time.Millisecond // a slower program is ready at the next look
)

// Connects implements Node. It sends nothing, and gives the program a moment to accept the connection.
func (m Machine) Connects(port int) bool {
	conn, err := net.DialTimeout("tcp", net.JoinHostPort(m.Address, strconv.Itoa(port)), dialTimeout)
	if err != nil {
		return false
	}
	defer conn.Close()
	// An error only shortens the wait.
	_ = conn.(*net.TCPConn).CloseWrite()
	_ = conn.SetReadDeadline(time.Now().Add(acceptTime))
	_, _ = conn.Read(make([]byte, 1))
	return true
}

// Listeners implements Node.
func (Machine) Listeners(unit string) (all []Listener, known bool) {
	ours, err := os.Stat("/proc/self/net/tcp")
	if err != nil {
		return nil, false
	}
	for _, id := range usage.Processes(os.DirFS("/"), unit) {
		theirs, err := os.Stat("/proc/" + id + "/net/tcp")
		if err == nil && !os.SameFile(ours, theirs) { // podman's own processes are in the node's network
			return listenersOf("/proc/" + id)
		}
	}
	return nil, false
}

// listenersOf returns the listeners in the network of the process with this folder.
func listenersOf(process string) (all []Listener, known bool) {
	table, err := sockets.Of(process)
	if err != nil {
		return nil, false
	}
	serves := map[uint16]bool{}
	for _, s := range table {
		if s.State != sockets.Listening && s.Owned {
			serves[s.Local.Port()] = true
		}
	}
	for _, s := range table {
		if s.State == sockets.Listening {
			all = append(all, Listener{AddrPort: s.Local, Stalled: s.Queued && !serves[s.Local.Port()]})
		}
	}
	return all, true
}

// Status implements Node.
func (m Machine) Status(ctx context.Context, node string, port int, page api.Site) int {
	url := "http://" + net.JoinHostPort(cmp.Or(node, m.Address), strconv.Itoa(port)) + cmp.Or(page.Path, "/")
	err := liveness.Page{URL: url, Host: page.Host}.Fetch(ctx)
	if err == nil {
		return http.StatusOK
	}
	answer, _ := errors.AsType[liveness.StatusError](err)
	return answer.Code
}
