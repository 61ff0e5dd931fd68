package containers

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"devctl/internal/base/backoff"
	"devctl/internal/base/sockets"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/routes"
	"devctl/units"
)

// drainTime is how long open connections can delay a stop, unless the unit allows more. In this time, the proxies have noticed that
// an instance refuses new ones.
const drainTime = 3 * time.Second

// drain runs before a container is stopped. It refuses new connections, so the proxies give them to another instance, and lets the
// open ones finish. The rule ends with the container's network.
func drain(ctx context.Context, c kind.Call) error {
	if crashed() {
		return nil
	}
	drains, _ := os.ReadFile(routes.DrainFile) // without it, no service has a host
	pid, err := containerProcess(ctx, c)
	if err != nil {
		return err
	}
	const rules = "table inet drain { chain input { type filter hook input priority 0; iif != lo " + newConnection + " reject with tcp reset; }; }"
	if _, err := c.Output(ctx, "nsenter", "--net", "--target="+pid, "nft", rules); err != nil {
		return err
	}
	limit, _ := time.ParseDuration(c.Getenv(units.DrainVariable)) // 0 if it is not set
	return waitDrained(ctx, pid, max(limit, drainTime), routes.DrainOf(c.Args[0], string(drains)), streamsOf(ctx, c, pid))
}

// waitDrained gives all connections of a container some time, and those at the ports of its hosts their own. Waiting
// would not end the streams of these clients, but the signal does.
func waitDrained(ctx context.Context, pid string, limit time.Duration, hosts routes.Drain, streams map[netip.AddrPort]bool) error {
	end := time.Now().Add(time.Duration(hosts.Seconds) * time.Second)
	counts := func(s sockets.Socket) bool {
		return !s.Local.Addr().IsLoopback() && !streams[netip.AddrPortFrom(s.Remote, s.RemotePort)]
	}
	if err := waitIdle(ctx, pid, limit, counts); err != nil {
		return err
	}
	return waitIdle(ctx, pid, time.Until(end), func(s sockets.Socket) bool {
		return counts(s) && slices.Contains(hosts.Ports, int(s.Local.Port()))
	})
}

// streamsOf returns the clients whose connections a proxy has marked as WebSockets or event streams. A container's
// sockets keep that mark, see package mesh. In doubt, a connection is an ordinary request.
func streamsOf(ctx context.Context, c kind.Call, pid string) map[netip.AddrPort]bool {
	table, _ := c.Output(ctx, "nsenter", "--net", "--target="+pid, "ss", "--tcp", "--numeric", "--no-header", "--oneline", "--tos")
	streams := map[netip.AddrPort]bool{}
	for line := range strings.Lines(table) {
		const peer = 4 // after the state, two queues and the local address
		if fields := strings.Fields(line); slices.Index(fields, "tos:"+routes.StreamTOS) > peer {
			client, _ := netip.ParseAddrPort(fields[peer]) // an invalid one matches no socket
			streams[netip.AddrPortFrom(client.Addr().Unmap(), client.Port())] = true
		}
	}
	return streams
}

// containerProcess returns the ID of the first process in the unit's container. It is the child of the unit's main
// process. podman knows it too, but is slow to start.
func containerProcess(ctx context.Context, c kind.Call) (string, error) {
	child, _ := c.Output(ctx, "pgrep", "--parent", os.Getenv("MAINPID"))
	if hasOwnNetwork(child) { // after the container has ended, the child is podman
		return child, nil
	}
	return c.Output(ctx, "podman", "--log-level=error", "container", "inspect", "--format={{.State.Pid}}", c.Args[0])
}

// hasOwnNetwork reports whether pid is one process, and in another network namespace than this one.
func hasOwnNetwork(pid string) bool {
	ours, errOurs := os.Readlink("/proc/self/ns/net")
	theirs, errTheirs := os.Readlink("/proc/" + pid + "/ns/net")
	return errOurs == nil && errTheirs == nil && ours != theirs
}

// crashed reports whether the unit of this command has lost its process.
func crashed() bool {
	pid, err := strconv.Atoi(os.Getenv("MAINPID"))
	return err != nil || errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}

const newConnection = "tcp flags & (syn | ack) == syn"

// waitIdle waits for a limited time until the network of a process has no clients that count.
func waitIdle(ctx context.Context, pid string, limit time.Duration, counts func(sockets.Socket) bool) error {
	for begun := time.Now(); time.Since(begun) < limit; {
		table, _ := sockets.Of("/proc/" + pid) // a process that has ended has no clients
		if !slices.ContainsFunc(accepted(table), counts) {
			break
		}
		if err := backoff.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// accepted returns the connections of clients.
func accepted(table []sockets.Socket) (open []sockets.Socket) {
	listens := map[uint16]bool{}
	for _, s := range table {
		switch s.State {
		case sockets.Listening:
			listens[s.Local.Port()] = true
		case sockets.Established, sockets.SynReceived, sockets.CloseWait:
			open = append(open, s)
		}
	}
	return slices.DeleteFunc(open, func(s sockets.Socket) bool { return !listens[s.Local.Port()] })
}
