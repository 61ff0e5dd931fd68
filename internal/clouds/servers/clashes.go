package servers

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/arch"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/network/hostnet"
	"devctl/stacks"
	"devctl/units"
)

// What a new server needs at least.
const (
	minMemory = 900 * stacks.MiB // what the kernel leaves of 1 GiB
	minDisk   = 4 * stacks.GiB
	maxSkew   = 30 * time.Second
)

// The systems that devctl installs nodes on.
var (
	testedSystems   = []string{"debian 12", "debian 13"}
	untestedSystems = []string{"ubuntu 24.04", "ubuntu 26.04"}
)

// clashes returns why a machine without devctl cannot become a node, each with its way out.
func (r report) clashes(spec *stacks.Spec) (all []string) {
	add := func(found bool, format string, args ...any) {
		if found {
			all = append(all, fmt.Sprintf(format, args...))
		}
	}
	skew := max(r.asked.Sub(r.clock), r.clock.Sub(r.answered)).Round(time.Second)
	rivals := strings.Join(r.rivals, " ")
	add(!slices.Contains(slices.Concat(testedSystems, untestedSystems), r.system),
		"runs %q: install Debian 12 or 13, or Ubuntu 24.04 or 26.04", r.system)
	add(arch.Parse(r.processor) == "", "has the processor %q: use a server with x86-64 or arm64", r.processor)
	add(!r.hasSystemd, "does not run systemd: install systemd-sysv, and reboot")
	add(r.memory < minMemory, "has %d MiB of memory: use a server with 1 GiB or more", r.memory/stacks.MiB)
	add(r.freeDisk < minDisk, "has %d MiB free in /var/lib: make room for %s", r.freeDisk/stacks.MiB, minDisk)
	add(skew > maxSkew, "its clock differs from this machine's by %s: run `timedatectl set-ntp true` on both", skew)
	add(rivals != "", "runs programs that change the firewall: run `systemctl disable --now %s`, and reboot", rivals)
	add(r.hasUFW, "ufw would block the stack: run `ufw disable`; devctl brings its own firewall")
	add(r.droppingTable != "" && rivals == "" && !r.hasUFW,
		"the nftables table %q would block the stack: remove it, also from /etc/nftables.conf", r.droppingTable)
	add(r.hasContainers, "root's podman has images or volumes: save what you need, and run `podman system reset`")
	add(len(r.leftovers) > 0, "has files that devctl would overwrite: move %s away", strings.Join(r.leftovers, ", "))
	for _, text := range r.routes {
		route, _ := netip.ParsePrefix(text) // the default route overlaps nothing
		uses := func(cidr string) bool { return route.Bits() > 1 && route.Overlaps(netip.MustParsePrefix(cidr)) }
		add(uses(spec.Network.CIDR), "already uses the network %s: choose another devctl:network.cidr", route)
		add(uses(units.ContainerNetwork) || uses(units.ServiceNetwork),
			"already uses the network %s, which containers need: move that network to another range", route)
	}
	return append(all, r.takenPorts(spec, false)...)
}

// processorClashes returns the servers whose processors are not those in the spec.
func processorClashes(spec *stacks.Spec, reports map[string]report) []string {
	found := map[string][]string{} // names by architecture
	for _, name := range spec.Servers.Names() {
		if architecture := arch.Parse(reports[name].processor); architecture != "" {
			found[architecture] = append(found[architecture], name)
		}
	}
	wanted := spec.NodeArchitecture()
	var all []string
	for architecture, names := range found {
		if architecture == wanted {
			continue
		}
		fix := fmt.Sprintf("write `%s: %s` into the spec", stacks.ArchitectureKey, architecture)
		if len(found[wanted]) > 0 {
			fix = "all servers of a stack need the same, so use another server"
		}
		all = append(all, fmt.Sprintf("%s: has an %s processor, but the spec is for %s: %s",
			strings.Join(names, ", "), architecture, wanted, fix))
	}
	return all
}

// takenPorts returns the ports of the stack on which other programs listen. Where devctl is installed, these are the
// services of Debian's packages, and all that the spec would expose.
func (r report) takenPorts(spec *stacks.Spec, installed bool) []string {
	network, _ := parseNetwork(spec.ServerNetwork()) // the spec writes valid JSON
	return r.refuseListeners(func(l listener) bool {
		isNeeded := (!installed || l.isPackaged) && spec.ListensOn(l.port.Protocol(), l.port.First)
		return isNeeded || r.exposes(network, l)
	})
}

// exposes reports whether a network would let new clients reach a program that is not devctl's.
func (r report) exposes(network hostnet.Network, l listener) bool {
	isOwn := !l.isPackaged && kinds.HasUnitName(l.unit) && !api.IsInstance(l.unit) // clients reach no instance directly
	return !isOwn && network.Opens(l.port, r.rules)
}

// refuseListeners returns a problem for each listener that clashes.
func (r report) refuseListeners(clashes func(listener) bool) []string {
	return lists.Union(lists.Map(lists.Filter(r.listeners, clashes), func(l listener) string {
		return fmt.Sprintf("%s listens on port %d/%s, which the stack needs: stop it, or give it another port",
			l.program, l.port.First, l.port.Protocol())
	}))
}
