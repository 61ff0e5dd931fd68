package stacks

import (
	"fmt"
	"iter"
	"slices"

	"devctl/api"
	"devctl/components"
)

// Firewall returns all connections that the firewall of a cloud must allow, always in the same order.
func (s *Spec) Firewall() []components.Rule {
	var rules []components.Rule
	among := func(name string, role api.Role, protocol components.Protocol, first, last int, from ...api.Role) {
		for _, f := range from {
			rules = append(rules, components.Rule{Name: name + "-from-" + string(f), Role: role, From: f, Protocol: protocol, First: first, Last: last})
		}
	}
	open := func(name string, role api.Role, protocol components.Protocol, first, last int, cidrs []string) {
		// A spec may list ranges twice and in any order, but clouds accept each range only once.
		if cidrs := slices.Compact(slices.Sorted(slices.Values(cidrs))); len(cidrs) > 0 {
			rules = append(rules, components.Rule{Name: name, Role: role, CIDRs: cidrs, Protocol: protocol, First: first, Last: last})
		}
	}
	const ssh, tcp = 22, components.TCP
	outside := func(name string, role api.Role, first, last int, cidrs []string) {
		open(name, role, tcp, first, last, cidrs)
	}
	all, admins, clients := api.Roles(), s.AdminCIDRs, s.Endpoint.ClientCIDRs
	shards, disks := s.Redis.Shards, s.Nodes.Data.Disk > 0

	among("etcd", api.RoleMain, tcp, api.EtcdClientPort, api.EtcdClientPort, all...)
	among("etcd-peers", api.RoleMain, tcp, api.EtcdPeerPort, api.EtcdPeerPort, api.RoleMain)
	// Main nodes have the CA's key. They do not need to join, and they send no requests to a controller.
	among("controller", api.RoleMain, tcp, api.ControllerPort, api.ControllerPort, api.RoleWorker, api.RoleData)
	outside("controller-from-admins", api.RoleMain, api.ControllerPort, api.ControllerPort, admins)

	if first, last := api.RedisPort(1), api.RedisPort(shards); shards > 0 {
		among("redis", api.RoleData, tcp, first, last, api.RoleMain, api.RoleWorker, api.RoleData)
		among("redis-bus", api.RoleData, tcp, api.RedisBusPort(1), api.RedisBusPort(shards), api.RoleData)
	}

	among("vrrp", api.RoleWorker, components.VRRP, 0, 0, api.RoleWorker)
	if shards > 0 {
		outside("redis-from-clients", api.RoleWorker, s.Endpoint.Port, s.Endpoint.Port, clients)
		outside("shards-from-clients", api.RoleWorker, api.RedisPort(1), api.RedisPort(shards), clients)
	}
	outside("stats-from-admins", api.RoleWorker, s.Endpoint.StatsPort, s.Endpoint.StatsPort, admins)
	hosts := []api.Role{api.RoleWorker} // of the stack's own services
	if disks {
		hosts = append(hosts, api.RoleData)
	}
	for _, role := range hosts {
		among("instances", role, tcp, api.FirstInstancePort, api.LastInstancePort, hosts...)
		if s.UsesUDP {
			among("instances-udp", role, components.UDP, api.FirstInstancePort, api.LastInstancePort, hosts...)
		}
	}
	if shards > 0 {
		among("endpoint", api.RoleWorker, tcp, s.Endpoint.Port, s.Endpoint.Port, hosts...)
		among("shards", api.RoleWorker, tcp, api.RedisPort(1), api.RedisPort(shards), hosts...)
	}
	if disks { // Redis servers on request
		outside("servers-from-clients", api.RoleWorker, api.FirstServerPort, api.LastServerPort, clients)
		among("servers", api.RoleWorker, tcp, api.FirstServerPort, api.LastServerPort, api.RoleData)
		// The controllers manage their copies and the Sentinels, whose port is in this range too.
		among("instances", api.RoleData, tcp, api.FirstInstancePort, api.LastInstancePort, api.RoleMain)
	}
	pages := slices.DeleteFunc([]int{s.Page.Port, s.MrRedis.Port}, func(port int) bool { return port == 0 })
	if len(pages) > 0 { // older controllers serve both there
		among("page", api.RoleMain, tcp, api.PagePort, api.PagePort, api.RoleWorker)
	}
	if s.MrRedis.Port > 0 {
		among("mr-redis", api.RoleMain, tcp, api.MrRedisPort, api.MrRedisPort, api.RoleWorker)
	}
	for first, last := range portRanges(slices.Concat(s.Published, pages)) {
		outside(fmt.Sprintf("port-%d-from-clients", first), api.RoleWorker, first, last, clients)
	}
	for first, last := range portRanges(s.PublishedUDP) {
		open(fmt.Sprintf("udp-%d-from-clients", first), api.RoleWorker, components.UDP, first, last, clients)
	}

	for _, role := range all {
		among("agent", role, tcp, api.AgentPort, api.AgentPort, api.RoleMain)
		outside("ssh-from-admins", role, ssh, ssh, admins)
		if role != api.RoleMain {
			// A data node on AWS has no public address, and the addresses of workers are not published. You reach them
			// through a main node.
			among("ssh", role, tcp, ssh, ssh, api.RoleMain)
		}
	}
	return rules
}

// minRange is how many ports in a row share a rule, because clouds allow few rules. Fewer have a rule each: a changed rule
// refuses clients for a moment, and a new neighbour should not cause that.
const minRange = 10

// portRanges yields the first and the last port of each rule for these ports.
func portRanges(ports []int) iter.Seq2[int, int] {
	return func(yield func(first, last int) bool) {
		for rest := ports; len(rest) > 0; {
			n := 1
			for n < len(rest) && rest[n] == rest[0]+n {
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
