package stacks

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"devctl/api"
	"devctl/components"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/network/hostnet"
)

// Firewall returns all connections that the firewall of a cloud must allow, always in the same order.
func (s *Spec) Firewall() []components.Rule {
	listeners := kinds.Listeners(s.onCloud())
	var rules []components.Rule
	for _, p := range s.ports() {
		for _, from := range p.From {
			r := components.Rule{Name: p.Name + "-from-" + string(from), Role: p.Role, From: from, First: p.First, Last: p.Last}
			r.Protocol = cmp.Or(components.Protocol(p.Protocol), components.TCP)
			switch from {
			case kind.Admins:
				r.From, r.CIDRs = "", lists.Union(s.AdminCIDRs)
				if p.Role == api.RoleMain && p.First == api.ControllerPort {
					r.CIDRs = s.APIRanges()
				}
			case kind.Balancers:
				r.From = ""
				r.CIDRs = lists.Union(s.Balancers())
			case kind.Clients:
				r.From = ""
				r.CIDRs = s.ruleClients(p, listeners)
			}

			if r.From != "" || len(r.CIDRs) > 0 {
				rules = append(rules, r)
			}
		}
	}
	return rules
}

// ruleClients returns who can connect to ports that are for clients.
func (s *Spec) ruleClients(p kind.Port, listeners []api.Listener) []string {
	if name := namesOfRules[p.Name]; name != "" {
		cidrs, _ := s.clients(name)
		return cidrs
	}

	udp := components.Protocol(p.Protocol) == components.UDP
	if p.Public && s.clientKey(p.First, udp, listeners) == "" {
		return []string{hostnet.Anywhere}
	}
	return s.portClients(p.First, udp, listeners)
}

// APIRanges returns the ranges that reach the controllers' API on a cloud.
func (s *Spec) APIRanges() []string {
	if len(s.APICIDRs) == 0 {
		return s.orAnywhere(s.AdminCIDRs)
	}
	return lists.Union(s.APICIDRs)
}

// onCloud returns the part of a cloud stack's deployment that decides which ports are open. It needs no valid network.
func (s *Spec) onCloud() api.Deployment {
	d := s.wanted()
	d.Services, d.Endpoint.Platform, d.Balancer.Shards = s.Composed, api.Platform(s.Provider), s.Redis.Shards
	if s.Nodes.Data.Disk > 0 {
		d.Disks = map[string]api.Disk{NodeName(api.RoleData, 0): {}}
	}
	return d
}

// ports returns those of devctl itself, of the kinds of services, and of the Compose files.
func (s *Spec) ports() (out []kind.Port) {
	open := func(name string, role api.Role, port int, from ...api.Role) {
		out = append(out, kind.Open(name, role, port, port, from...))
	}
	udp := func(p kind.Port) {
		p.Protocol = string(components.UDP)
		out = append(out, p)
	}
	open("etcd", api.RoleMain, api.EtcdClientPort, api.Roles()...)
	open("etcd-peers", api.RoleMain, api.EtcdPeerPort, api.RoleMain)
	// Main nodes have the CA's key. They do not need to join, and they send no requests to a controller.
	open("controller", api.RoleMain, api.ControllerPort, api.RoleWorker, api.RoleData, kind.Admins)

	d := s.onCloud()
	out = append(out, kinds.Ports(d)...)
	if s.UsesUDP {
		for _, role := range kind.Hosts(d) {
			udp(kind.Open("instances-udp", role, api.FirstInstancePort, api.LastInstancePort, kind.Hosts(d)...))
		}
	}
	published, listeners := slices.Clone(s.Published), kinds.Listeners(d)
	for _, l := range listeners {
		published = append(published, l.Port)
	}
	for first, last := range s.portRanges(published, false, listeners) {
		out = append(out, kind.Open(fmt.Sprint("port-", first), api.RoleWorker, first, last, kind.Clients))
	}
	for first, last := range s.portRanges(s.PublishedUDP, true, listeners) {
		udp(kind.Open(fmt.Sprint("udp-", first), api.RoleWorker, first, last, kind.Clients))
	}

	if len(s.Servers) > 0 {
		udp(kind.Open("wireguard", api.RoleMain, hostnet.Port, hostnet.Port, api.RoleMain))
	}

	const ssh = 22
	for _, role := range api.Roles() {
		open("agent", role, api.AgentPort, api.RoleMain)
		open("ssh", role, ssh, kind.Admins)
		if role != api.RoleMain {
			// A data node on AWS has no public address, and the addresses of workers are not published. You reach them
			// through a main node.
			open("ssh", role, ssh, api.RoleMain)
		}
	}
	return out
}

// minRange is how many ports in a row share a rule, because clouds allow few rules. Fewer have a rule each: a changed rule
// refuses clients for a moment, and a new neighbour should not cause that.
const minRange = 10

// portRanges yields the first and the last port of each rule for these ports. Those of one rule have the same clients.
func (s *Spec) portRanges(ports []int, udp bool, listeners []api.Listener) iter.Seq2[int, int] {
	clients := func(port int) []string { return s.portClients(port, udp, listeners) }
	return func(yield func(first, last int) bool) {
		for rest := ports; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n] == rest[0]+n && slices.Equal(clients(rest[n]), clients(rest[0])) {
				n++
			}
			if n < minRange {
				n = 1
			}
			if !yield(rest[0], rest[n-1]) {
				return
			}
			rest = rest[n:]
		}
	}
}
