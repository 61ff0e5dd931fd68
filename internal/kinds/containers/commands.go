package containers

import (
	"context"
	"encoding/binary"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	sd "github.com/coreos/go-systemd/v22/daemon"

	"devctl/internal/backoff"
	"devctl/internal/haproxy"
	"devctl/internal/kinds/kind"
	"devctl/internal/liveness"
	"devctl/internal/redis"
	"devctl/units"
)

var commands = []kind.Command{
	{Use: "loaded", Help: "wait until the proxy of the services has loaded its configuration (workers)", Run: loaded},
	{Use: "join UNIT", Help: "make a copy of a Redis server on request its primary or a replica (workers)", Run: join},
	{Use: "step-aside UNIT VOLUME", Help: "let another copy take over from one that has crashed and lost its data (workers)", Run: stepAside},
	{Use: "await URL TEXT", Help: "wait until a new container passes its check (workers)", Run: await},
	{Use: "drain NAME", Help: "let the clients of a container finish before it stops (workers)", Run: drain},
	{Use: "leave", Help: "let clients finish before the endpoint moves away (workers)", Run: leave},
}

// loadedTimeout is the time in which a busy machine starts the proxy's new workers. After it, the proxy gets another signal.
const loadedTimeout = 10 * time.Second

// loaded keeps the proxy's reload going until it has worked. If systemd gave up, the unit would look as if it had the new routes,
// and the controllers would end instances that it still leads to.
func loaded(ctx context.Context, _ kind.Call) error {
	if _, err := sd.SdNotify(false, fmt.Sprint("EXTEND_TIMEOUT_USEC=", time.Minute.Microseconds())); err != nil {
		return fmt.Errorf("ask systemd for more time: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, loadedTimeout)
	defer cancel()
	return haproxy.Loaded(ctx)
}

func join(ctx context.Context, c kind.Call) error {
	self, err := redis.CopyOf(c.Args[0])
	if err != nil {
		return err
	}
	return self.Join(ctx, redis.NodeSentinels, c.Log)
}

// asideTimeout is how long a copy without data waits for a failover. This is enough for a second attempt, and less than
// systemd allows.
const asideTimeout = 22 * time.Second

func stepAside(ctx context.Context, c kind.Call) error {
	if os.Getenv("SERVICE_RESULT") == "success" { // it was asked to stop
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, asideTimeout)
	defer cancel()
	self, err := redis.CopyOf(c.Args[0])
	if err != nil {
		return err
	}
	sentinels, err := redis.NodeSentinels()
	if err != nil {
		return err
	}
	folder, err := c.Output(ctx, "podman", "--log-level=error", "volume", "inspect", "--format={{.Mountpoint}}", c.Args[1])
	if err != nil {
		return err
	}
	return self.StepAside(ctx, folder, sentinels)
}

// await returns when a URL first answers as expected. It stays silent, because the agent reports why a check fails.
func await(ctx context.Context, c kind.Call) error {
	for begun := time.Now(); liveness.Fetch(ctx, c.Args[0], c.Args[1]) != nil; {
		if err := backoff.Sleep(ctx, min(100*time.Millisecond+time.Since(begun)/50, 5*time.Second)); err != nil {
			return err
		}
	}
	return nil
}

// drainTime is how long open connections can delay a stop. In this time, the proxies have noticed that an instance refuses new ones.
const drainTime = 3 * time.Second

// drain runs before a container is stopped. It refuses new connections, so the proxies give them to another instance, and lets the
// open ones finish. The rule ends with the container's network.
func drain(ctx context.Context, c kind.Call) error {
	if crashed() {
		return nil
	}
	pid, err := c.Output(ctx, "podman", "--log-level=error", "inspect", "--format={{.State.Pid}}", c.Args[0])
	if err != nil {
		return err
	}
	const rules = "table inet drain { chain input { type filter hook input priority 0; iif != lo " + newConnection + " reject with tcp reset; }; }"
	if _, err := c.Output(ctx, "nsenter", "--net", "--target="+pid, "nft", rules); err != nil {
		return err
	}
	return waitIdle(ctx, pid, func(local netip.AddrPort) bool { return !local.Addr().IsLoopback() })
}

// crashed reports whether the unit that stops has already lost its process.
func crashed() bool { return os.Getenv("MAINPID") == "" }

const newConnection = "tcp flags & (syn | ack) == syn"

// leave runs before keepalived gives up the endpoint's address, which breaks all connections to it. Clients of the stack's own
// services first finish their requests. New connections get no answer, so their kernels try again, and reach the next holder.
func leave(ctx context.Context, c kind.Call) error {
	n, err := c.Node()
	config, _ := os.ReadFile(haproxy.ServicesConfig) // without it, there are no ports
	ports := haproxy.Published(string(config))
	if err != nil || len(ports) == 0 || crashed() {
		return err
	}
	rules := fmt.Sprintf("table inet leave { set ports { type inet_service; timeout %s; elements = { %s }; }; chain input { type filter hook input priority 0; "+
		"ip daddr != { %s, %s } tcp dport @ports %s drop; }; }", 2*drainTime, strings.Join(ports, ", "), n.Address, units.ServiceNetwork, newConnection)
	if _, err := c.Output(ctx, "nft", "table inet leave; delete table inet leave; "+rules); err != nil {
		return err
	}
	// After a reload, HAProxy closes each HTTP connection when it is between two requests.
	if _, err := c.Output(ctx, "podman", "kill", "--signal=USR2", strings.TrimSuffix(units.ServicesProxyName, ".service")); err != nil {
		return err
	}
	return waitIdle(ctx, "self", func(local netip.AddrPort) bool {
		inside := local.Addr().String() == n.Address || netip.MustParsePrefix(units.ServiceNetwork).Contains(local.Addr())
		return !inside && slices.Contains(ports, fmt.Sprint(local.Port()))
	})
}

// waitIdle waits for at most drainTime until the network of a process has no clients at the addresses that count.
func waitIdle(ctx context.Context, pid string, counts func(netip.AddrPort) bool) error {
	for begun := time.Now(); time.Since(begun) < drainTime; {
		four, _ := os.ReadFile("/proc/" + pid + "/net/tcp") // a process that has ended has no clients
		six, _ := os.ReadFile("/proc/" + pid + "/net/tcp6")
		if !slices.ContainsFunc(accepted(string(four)+string(six)), counts) {
			break
		}
		if err := backoff.Sleep(ctx, 100*time.Millisecond); err != nil {
			return err
		}
	}
	return nil
}

// accepted returns the local addresses of the clients' connections in the kernel's table of TCP sockets. Nodes only have IPv4.
func accepted(table string) (open []netip.AddrPort) {
	const established, synReceived, closeWait, listening = "01", "03", "08", "0A"
	listens := map[uint16]bool{}
	for line := range strings.Lines(table) {
		fields := append(strings.Fields(line), "", "", "", "")
		host, port, _ := strings.Cut(fields[1], ":")
		number, _ := strconv.ParseUint(host[max(0, len(host)-8):], 16, 32)
		at, _ := strconv.ParseUint(port, 16, 16)
		switch fields[3] {
		case listening:
			listens[uint16(at)] = true
		case established, synReceived, closeWait:
			address, _ := netip.AddrFromSlice(binary.NativeEndian.AppendUint32(nil, uint32(number)))
			open = append(open, netip.AddrPortFrom(address, uint16(at)))
		}
	}
	return slices.DeleteFunc(open, func(local netip.AddrPort) bool { return !listens[local.Port()] })
}
