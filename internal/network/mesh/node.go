package mesh

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"
	"time"

	"devctl/api"
	"devctl/internal/base/child"
	"devctl/internal/base/repairs"
	"devctl/internal/network/netstate"
	"devctl/units"
)

// lookPause is the time between two checks of the map's file and of the containers.
const lookPause = 250 * time.Millisecond

// retryPause is the time after which a failed change is tried again.
const retryPause = 2 * time.Second

// Node keeps the network of one node as its map says. Everything except DNS keeps working without it.
type Node struct {
	Address netip.Addr
	MapFile string
	Dir     string // for the files of containers
	Log     *slog.Logger
	// ResolvConf names the node's own name servers. By default, it is /etc/resolv.conf.
	ResolvConf string
	Root       string // of the files of units and of the server's firewall; empty on a node
	Repairs    repairs.Book

	Hooks net.Listener // for Attach
	TCP   net.Listener // for DNS
	UDP   net.PacketConn

	state
	published atomic.Pointer[state] // for queries
	version   string                // of the files that were read last
	shared    string                // the hosts file for containers that the map does not know
	applied   map[string]string     // the last input of each program
	closed    bool                  // the bridge may be closed
	retry     time.Time             // zero if nothing has failed
	rendered  map[string]rendering  // by the owner of the rules
	missed    []netstate.Route      // in the last comparison with the kernel
}

type state struct {
	known      Map
	containers []container
	down       map[netip.Addr]bool // instances that do not answer
}

// Run serves until ctx ends.
func (n *Node) Run(ctx context.Context) error {
	ctx, fail := context.WithCancelCause(ctx)
	defer fail(nil)
	pings, err := newPinger()
	if err != nil {
		return err
	}
	defer pings.conn.Close()
	// Like the nodes on clouds, route all packets whose address a rule has changed. The bridge would forward some of them itself.
	if err := sysctl("bridge/bridge-nf-call-iptables", "0"); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	n.restore()
	n.look(ctx, nil)
	n.publish()
	n.serveNames(ctx, fail)
	hooks := accept(ctx, n.Hooks, fail)
	tick := time.NewTicker(lookPause)
	defer tick.Stop()
	rules := repairer{subject: "firewall rules", version: netstate.RulesVersion, restore: n.restoreRules}
	routes := repairer{subject: "routes", version: netstate.RoutesVersion, restore: n.restoreRoutes}
	links := repairer{subject: "addresses of containers", version: always, restore: n.reconnect}
	compare := time.NewTimer(0)
	defer compare.Stop()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case conn := <-hooks:
			n.answer(ctx, conn)
		case <-tick.C:
			n.look(ctx, pings.probe(n.known))
		case <-compare.C:
			n.look(ctx, n.down)
			n.repair(ctx, &rules)
			n.repair(ctx, &routes)
			n.repair(ctx, &links)
			compare.Reset(repairPause)
		}
	}
}

// restore reads what an earlier process knew about the containers.
func (n *Node) restore() {
	n.applied, n.rendered, n.closed = map[string]string{}, map[string]rendering{}, true
	files, _ := filepath.Glob(filepath.Join(n.Dir, "*", stateFile)) // the pattern is valid
	for _, file := range files {
		var c container
		text, err := os.ReadFile(file)
		if err = errors.Join(err, json.Unmarshal(text, &c)); err != nil {
			n.Log.Warn("cannot read the state of a container", "file", file, "error", err)
			continue
		}
		n.containers = append(n.containers, c)
	}
}

func (n *Node) publish() { n.published.Store(&state{n.known, slices.Clone(n.containers), n.down}) }

// look applies what has changed since the last call.
func (n *Node) look(ctx context.Context, down map[netip.Addr]bool) {
	changed, all := n.forget(ctx, container.gone), n.read()
	if !n.retry.IsZero() && time.Now().After(n.retry) {
		n.retry, all = time.Time{}, true
	}
	if !changed && !all && maps.Equal(down, n.down) {
		return
	}
	n.down = down
	for at := 0; all && at < len(n.containers); at++ {
		n.warn(n.update(ctx, &n.containers[at]))
	}
	n.warn(n.apply(ctx))
}

func (n *Node) warn(err error) {
	if err != nil && !errors.Is(err, context.Canceled) {
		n.Log.Warn("cannot update the network, retrying", "error", err)
		n.retry = time.Now().Add(retryPause)
	}
}

// read reports whether the map or the shared hosts file has changed. The last map stays while its file is incomplete or missing.
func (n *Node) read() bool {
	hosts, version := filepath.Join(filepath.Dir(n.MapFile), units.HostsFile), ""
	for _, file := range []string{n.MapFile, hosts} {
		if info, err := os.Stat(file); err == nil {
			version += fmt.Sprintln(info.ModTime(), info.Size())
		}
	}
	if version == n.version {
		return false
	}
	if text, err := os.ReadFile(n.MapFile); err == nil {
		m, err := Parse(string(text))
		if err != nil {
			return false
		}
		n.known = m
	}
	if text, err := os.ReadFile(hosts); err == nil {
		n.shared = string(text)
	}
	n.version = version
	return true
}

// forget removes the containers that have ended, and reports whether there were any.
func (n *Node) forget(ctx context.Context, ended func(container) bool) bool {
	before := len(n.containers)
	n.containers = slices.DeleteFunc(n.containers, func(c container) bool {
		if !ended(c) {
			return false
		}
		n.warn(os.RemoveAll(c.folder(n.Dir)))
		// The kernel would send to its hardware address for up to a minute, and only then tell UDP clients.
		n.warn(child.Feed(ctx, "", "ip", "neighbour", "flush", "to", c.Bridge.String()))
		return true
	})
	return len(n.containers) < before
}

// attach connects a new container, before its program starts.
func (n *Node) attach(ctx context.Context, r request) error {
	n.look(ctx, n.down)
	c := container{request: r}
	if err := c.prepare(ctx); err != nil {
		return err
	}
	// A podman that was killed leaves the namespace behind.
	n.forget(ctx, func(old container) bool { return old.Name == c.Name || old.Bridge == c.Bridge })
	n.warn(n.remember(ctx, &c))
	err := n.update(ctx, &c)
	n.containers = append(n.containers, c)
	delete(n.applied, "ip") // podman may have created the bridge again
	rules := n.apply(ctx)
	if n.warn(rules); !n.known.divided() { // the declared ports work without them
		return err
	}
	return errors.Join(err, rules)
}

// update gives a container what the map says about it.
func (n *Node) update(ctx context.Context, c *container) error {
	service, address := n.known.find(n.Address, c.Name)
	if service != nil {
		c.Service = service
	}
	if address.IsValid() && address != c.Address {
		n.warn(c.setAddress(ctx, address, tunnelMTU(n.Address)))
	}
	if c.Service == nil || !n.known.Stack.IsValid() {
		return c.save(n.Dir, n.shared)
	}
	return c.save(n.Dir, n.known.hosts(*c))
}

// apply gives the kernel its rules and routes. It only fails for the rules: without routes, the declared ports still work.
func (n *Node) apply(ctx context.Context) error {
	n.publish()
	if !n.known.Stack.IsValid() {
		return nil
	}
	if err := n.change(ctx, n.known.rules(n.Address, n.containers, n.down), "nft", "-f", "-"); err != nil {
		return err
	}
	if n.closed && !n.known.divided() {
		_ = child.Feed(ctx, openBridge, "nft", "-f", "-") // a kernel without rules for bridges has not closed it
	}
	n.closed = n.known.divided()
	if _, err := net.InterfaceByName(tunnel); err != nil {
		n.warn(child.Feed(ctx, fmt.Sprintf("link add %s address %s mtu %d type vxlan id 1 local %s dstport %d nolearning\n",
			tunnel, hardwareAddress(n.Address), tunnelMTU(n.Address), n.Address, api.TunnelPort), "ip", "-batch", "-"))
	}
	routes, peers := n.known.commands(n.Address, n.containers)
	n.warn(errors.Join(n.change(ctx, peers, "bridge", "-batch", "-"), n.change(ctx, routes, "ip", "-force", "-batch", "-")))
	return nil
}

// change runs a program unless it has already succeeded with this input.
func (n *Node) change(ctx context.Context, input, name string, args ...string) error {
	if n.applied[name] == input {
		return nil
	}
	delete(n.applied, name)
	err := child.Feed(ctx, input, name, args...)
	if err == nil {
		n.applied[name] = input
	}
	return err
}
