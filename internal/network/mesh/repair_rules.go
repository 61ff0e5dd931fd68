package mesh

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"devctl/internal/base/child"
	"devctl/internal/network/hostnet"
	"devctl/internal/network/netstate"
	"devctl/units"
)

// rendering is an input for nft, and the rules that it creates.
type rendering struct {
	input string
	rules []netstate.Rule
}

// restoreRules restores the rules that restrict before those that connect, so that no container gains a way out.
func (n *Node) restoreRules(ctx context.Context) (result outcome, _ error) {
	var errs []error
	var firewalls []string
	for at := range n.containers {
		c := &n.containers[at]
		if !c.Remembered { // it has failed when the container was attached
			errs = append(errs, n.remember(ctx, c), n.update(ctx, c))
		}
		firewalls = append(firewalls, c.Firewall)
	}
	keep := func(owner, input string) {
		tables, err := n.restoreTables(ctx, owner, input)
		result.restored, errs = append(result.restored, tables...), append(errs, err)
	}
	busy, err := hostnet.WithActiveRules(n.Root, func(input string) { keep("server", input) })
	keep("units", units.JoinFirewalls(firewalls))
	keep("network", n.applied["nft"])
	podman, errPodman := n.restorePodman(ctx)
	result.restored = slices.Concat(result.restored, podman.restored)
	result.unsure = busy || podman.unsure
	return result, errors.Join(append(errs, err, errPodman)...)
}

// restoreTables loads an input for nft again if the kernel lacks a part of it. It returns the tables that lacked one.
func (n *Node) restoreTables(ctx context.Context, owner, input string) ([]string, error) {
	if input == "" {
		return nil, nil
	}
	if n.rendered[owner].input != input {
		rules, err := netstate.Render(ctx, input)
		if err != nil {
			return nil, err
		}
		n.rendered[owner] = rendering{input, rules}
	}
	wanted := n.rendered[owner].rules
	kernel, err := netstate.Read(ctx, netstate.Tables(wanted)...)
	missing := kernel.Lacks(wanted)
	if err != nil || len(missing) == 0 {
		return nil, err
	}
	if err := child.Feed(ctx, input, "nft", "-f", "-"); err != nil {
		return nil, err
	}
	return netstate.Tables(missing), nil
}

// remember notes the rules that its unit and podman have loaded for a container. The unit's file may change later.
func (n *Node) remember(ctx context.Context, c *container) error {
	unit, _, _ := units.OfContainer(c.Name)
	firewall, _ := os.ReadFile(filepath.Join(n.Root, units.Config(unit, units.FirewallFile))) // old units have none
	kernel, err := netstate.ReadPodman(ctx)
	c.Firewall, c.Podman, c.Remembered = string(firewall), kernel.OfContainer(c.Bridge), err == nil
	return err
}

// restorePodman restores podman's rules for the containers that run. `podman network reload` would also replace their
// links, and takes seconds for each container.
func (n *Node) restorePodman(ctx context.Context) (result outcome, _ error) {
	var all []netstate.Rule
	for _, c := range n.containers {
		all = append(all, c.Podman...)
	}
	kernel, err := netstate.Read(ctx, netstate.Tables(all)...)
	if err != nil {
		return result, err
	}
	var wanted [][]netstate.Rule
	for _, c := range n.containers {
		// podman deletes a link before its rules. So a container that still has its link now did not lose them to podman.
		switch {
		case len(kernel.Lacks(c.Podman)) == 0:
		case c.linked() && c.watched(ctx):
			wanted = append(wanted, c.Podman)
		default:
			result.unsure = true
		}
	}
	if len(wanted) == 0 {
		return result, nil
	}
	if err := kernel.Restore(ctx, wanted...); err != nil {
		return result, err
	}
	result.restored = []string{"those of podman"}
	return result, nil
}

// linked reports whether the container still has the link that podman gave it.
func (c container) linked() bool {
	found := false
	_ = inNamespace(c.Namespace, func() error { // it may just have ended
		addresses, err := net.InterfaceAddrs()
		found = slices.ContainsFunc(addresses, func(a net.Addr) bool {
			p, _ := netip.ParsePrefix(a.String())
			return p.Addr() == c.Bridge
		})
		return err
	})
	return found
}

// watched reports whether podman's monitor of the container runs. A podman that was killed leaves the link behind, and
// the next container of the unit must not meet the old rules.
func (c container) watched(ctx context.Context) bool {
	return child.Run(ctx, "pgrep", "--full", "conmon.* -n "+regexp.QuoteMeta(c.Name)+" ") == nil
}

// reconnect prepares the containers again whose link `podman network reload` has replaced. The new one lacks the
// instance's address, and the setting that DNS needs. Without published ports, this changes none of the node's rules.
func (n *Node) reconnect(ctx context.Context) (result outcome, err error) {
	for at := range n.containers {
		c := &n.containers[at]
		var setting []byte
		_ = inNamespace(c.Namespace, func() (err error) { // it may just have ended
			setting, err = os.ReadFile("/proc/sys/net/" + routeLocalnet)
			return err
		})
		if strings.TrimSpace(string(setting)) != "0" || !c.linked() {
			continue
		}
		c.Address = netip.Addr{}
		delete(n.applied, "ip")
		err = errors.Join(err, c.prepare(ctx), n.update(ctx, c), n.apply(ctx))
		result.restored = append(result.restored, c.Name)
	}
	return result, err
}
