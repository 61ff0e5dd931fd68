package components

import (
	"fmt"
	"slices"

	"devctl/internal/api"
)

// Access says who uses a stack from outside, and through which ports.
type Access struct {
	AdminCIDRs  []string // allowed to use SSH, the controllers' API and the stats page
	ClientCIDRs []string // allowed to use the endpoint
	// EndpointPort and StatsPort are ports of the load balancers.
	EndpointPort, StatsPort int
	Shards                  int // a data node may have a member of each; 0 if there is no Redis
	// Instances means that workers run the stack's own services, and reach each other's instances.
	Instances bool
	Disks     bool  // data nodes run such services too: those with volumes
	Published []int // ports of these services that clients may use, sorted
	// PagePort and MrRedisPort are ports of the load balancers that lead to the controllers; 0 if they are off.
	PagePort, MrRedisPort int
}

// Protocol is the protocol of a rule.
type Protocol string

// The protocols that nodes speak.
const (
	TCP  Protocol = "tcp"
	VRRP Protocol = "vrrp" // IP protocol 112: it has no ports
)

// Rule allows connections to the nodes of a role. Everything else is blocked.
type Rule struct {
	Name string // unique among the rules of its role, for example etcd-from-data
	Role api.Role
	// From is the role of the allowed nodes. If it is empty, CIDRs are the allowed networks.
	From     api.Role
	CIDRs    []string
	Protocol Protocol
	// First and Last are the first and the last port, or zero if the protocol has no ports.
	First, Last int
}

// Rules returns all connections that a firewall must allow, always in the same order.
func (a Access) Rules() []Rule {
	var rules []Rule
	among := func(name string, role api.Role, protocol Protocol, first, last int, from ...api.Role) {
		for _, f := range from {
			rules = append(rules, Rule{Name: name + "-from-" + string(f), Role: role, From: f, Protocol: protocol, First: first, Last: last})
		}
	}
	outside := func(name string, role api.Role, first, last int, cidrs []string) {
		// A spec may list ranges twice and in any order, but clouds accept each range only once.
		if cidrs := slices.Compact(slices.Sorted(slices.Values(cidrs))); len(cidrs) > 0 {
			rules = append(rules, Rule{Name: name, Role: role, CIDRs: cidrs, Protocol: TCP, First: first, Last: last})
		}
	}
	const ssh = 22
	all := api.Roles()

	among("etcd", api.RoleMain, TCP, api.EtcdClientPort, api.EtcdClientPort, all...)
	among("etcd-peers", api.RoleMain, TCP, api.EtcdPeerPort, api.EtcdPeerPort, api.RoleMain)
	// Main nodes have the CA's key. They do not need to join, and they send no requests to a controller.
	among("controller", api.RoleMain, TCP, api.ControllerPort, api.ControllerPort, api.RoleWorker, api.RoleData)
	outside("controller-from-admins", api.RoleMain, api.ControllerPort, api.ControllerPort, a.AdminCIDRs)

	if first, last := api.RedisPort(1), api.RedisPort(a.Shards); a.Shards > 0 {
		among("redis", api.RoleData, TCP, first, last, api.RoleMain, api.RoleWorker, api.RoleData)
		among("redis-bus", api.RoleData, TCP, api.RedisBusPort(1), api.RedisBusPort(a.Shards), api.RoleData)
	}

	among("vrrp", api.RoleWorker, VRRP, 0, 0, api.RoleWorker)
	if a.Shards > 0 {
		outside("redis-from-clients", api.RoleWorker, a.EndpointPort, a.EndpointPort, a.ClientCIDRs)
		outside("shards-from-clients", api.RoleWorker, api.RedisPort(1), api.RedisPort(a.Shards), a.ClientCIDRs)
	}
	outside("stats-from-admins", api.RoleWorker, a.StatsPort, a.StatsPort, a.AdminCIDRs)
	if a.Instances {
		hosts := []api.Role{api.RoleWorker}
		if a.Disks {
			hosts = append(hosts, api.RoleData)
		}
		for _, role := range hosts {
			among("instances", role, TCP, api.FirstInstancePort, api.LastInstancePort, hosts...)
		}
		if a.Shards > 0 {
			among("endpoint", api.RoleWorker, TCP, a.EndpointPort, a.EndpointPort, hosts...)
			among("shards", api.RoleWorker, TCP, api.RedisPort(1), api.RedisPort(a.Shards), hosts...)
		}
	}
	if a.Disks { // Redis servers on request
		outside("servers-from-clients", api.RoleWorker, api.FirstServerPort, api.LastServerPort, a.ClientCIDRs)
		among("servers", api.RoleWorker, TCP, api.FirstServerPort, api.LastServerPort, api.RoleData)
		// The controllers manage their copies and the Sentinels, whose port is in this range too.
		among("instances", api.RoleData, TCP, api.FirstInstancePort, api.LastInstancePort, api.RoleMain)
	}
	pages := slices.DeleteFunc([]int{a.PagePort, a.MrRedisPort}, func(port int) bool { return port == 0 })
	if len(pages) > 0 { // older controllers serve both there
		among("page", api.RoleMain, TCP, api.PagePort, api.PagePort, api.RoleWorker)
	}
	if a.MrRedisPort > 0 {
		among("mr-redis", api.RoleMain, TCP, api.MrRedisPort, api.MrRedisPort, api.RoleWorker)
	}
	for _, port := range slices.Concat(a.Published, pages) {
		outside(fmt.Sprintf("port-%d-from-clients", port), api.RoleWorker, port, port, a.ClientCIDRs)
	}

	for _, role := range all {
		among("agent", role, TCP, api.AgentPort, api.AgentPort, api.RoleMain)
		outside("ssh-from-admins", role, ssh, ssh, a.AdminCIDRs)
		if role != api.RoleMain {
			// A data node on AWS has no public address, and the addresses of workers are not published. You reach them
			// through a main node.
			among("ssh", role, TCP, ssh, ssh, api.RoleMain)
		}
	}
	return rules
}
