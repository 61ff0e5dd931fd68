package stacks

import (
	"fmt"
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
	outside := func(name string, role api.Role, first, last int, cidrs []string) {
		// A spec may list ranges twice and in any order, but clouds accept each range only once.
		if cidrs := slices.Compact(slices.Sorted(slices.Values(cidrs))); len(cidrs) > 0 {
			rules = append(rules, components.Rule{Name: name, Role: role, CIDRs: cidrs, Protocol: components.TCP, First: first, Last: last})
		}
	}
	const ssh, tcp = 22, components.TCP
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
	for _, port := range slices.Concat(s.Published, pages) {
		outside(fmt.Sprintf("port-%d-from-clients", port), api.RoleWorker, port, port, clients)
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
