package readiness

import (
	"net"
	"net/netip"
	"os"
	"strconv"
	"time"

	"github.com/prometheus/procfs"

	"devctl/internal/agent/usage"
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
	const listening = 10 // the kernel's TCP_LISTEN
	proc, err := procfs.NewFS(process)
	if err != nil {
		return nil, false
	}
	sockets, err := proc.NetTCP()
	if err != nil {
		return nil, false
	}
	six, _ := proc.NetTCP6() // a kernel may lack IPv6
	sockets = append(sockets, six...)
	serves := map[uint64]bool{}
	for _, s := range sockets {
		if s.St != listening && s.Inode != 0 { // a connection gets its inode when it is accepted
			serves[s.LocalPort] = true
		}
	}
	for _, s := range sockets {
		if s.St == listening {
			address, _ := netip.AddrFromSlice(s.LocalAddr)
			at := netip.AddrPortFrom(address.Unmap(), uint16(s.LocalPort))
			all = append(all, Listener{AddrPort: at, Stalled: s.RxQueue > 0 && !serves[s.LocalPort]})
		}
	}
	return all, true
}
