package components

import (
	"reflect"

	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/lists"
)

// BucketURL returns the URL that machines use for a bucket, without a slash at the end.
//
// Deprecated: Use stacks.Spec.BucketURL.
func BucketURL(platform api.Platform, region, bucket string) string {
	cloud := facts.Of(platform)
	if cloud.BucketURL == nil {
		cloud = facts.Of(facts.AWS)
	}
	return cloud.BucketURL(region, bucket)
}

// WithDefaults sets the fields that older programs do not know: Rules from Access, and ID from the stack's name.
func (a NetworkArgs) WithDefaults() NetworkArgs {
	if a.Rules == nil && !reflect.ValueOf(a.Access).IsZero() {
		a.Rules = a.Access.Rules()
	}
	if a.ID == nil {
		a.ID = pulumi.String(a.Stack)
	}
	return a
}

// Access says who uses a stack from outside, and on which ports.
//
// Deprecated: Use stacks.Spec.Firewall, which also knows published ports, disks for volumes, and web pages.
type Access struct {
	AdminCIDRs              []string // may reach SSH, the controllers' API and the stats page
	ClientCIDRs             []string // may reach the endpoint
	EndpointPort, StatsPort int
	Shards                  int
}

// Rules returns what stacks.Spec.Firewall returns for a spec with only these settings. A test compares them, because
// this package cannot import stacks.
//
// Deprecated: Use stacks.Spec.Firewall.
func (a Access) Rules() []Rule {
	var rules []Rule
	among := func(name string, role api.Role, first, last int, from ...api.Role) {
		for _, f := range from {
			rules = append(rules, Rule{Name: name + "-from-" + string(f), Role: role, From: f, Protocol: TCP, First: first, Last: last})
		}
	}
	outside := func(name string, role api.Role, first, last int, cidrs []string) {
		if cidrs := lists.Union(cidrs); len(cidrs) > 0 {
			rules = append(rules, Rule{Name: name, Role: role, CIDRs: cidrs, Protocol: TCP, First: first, Last: last})
		}
	}
	const ssh, main, worker, data = 22, api.RoleMain, api.RoleWorker, api.RoleData
	first, last := api.RedisPort(1), api.RedisPort(a.Shards)

	among("etcd", main, api.EtcdClientPort, api.EtcdClientPort, api.Roles()...)
	among("etcd-peers", main, api.EtcdPeerPort, api.EtcdPeerPort, main)
	among("controller", main, api.ControllerPort, api.ControllerPort, worker, data)
	outside("controller-from-admins", main, api.ControllerPort, api.ControllerPort, a.AdminCIDRs)
	if a.Shards > 0 {
		among("redis", data, first, last, main, worker, data)
		among("redis-bus", data, api.RedisBusPort(1), api.RedisBusPort(a.Shards), data)
		outside("redis-from-clients", worker, a.EndpointPort, a.EndpointPort, a.ClientCIDRs)
		outside("shards-from-clients", worker, first, last, a.ClientCIDRs)
		among("endpoint", worker, a.EndpointPort, a.EndpointPort, worker)
		among("shards", worker, first, last, worker)
	}
	rules = append(rules, Rule{Name: "vrrp-from-worker", Role: worker, From: worker, Protocol: VRRP})
	rules = append(rules, Rule{Name: "tunnel-from-worker", Role: worker, From: worker, Protocol: UDP, First: api.TunnelPort, Last: api.TunnelPort})
	outside("stats-from-admins", worker, a.StatsPort, a.StatsPort, a.AdminCIDRs)
	among("instances", worker, api.FirstInstancePort, api.LastInstancePort, worker)
	for _, role := range api.Roles() {
		among("agent", role, api.AgentPort, api.AgentPort, main)
		outside("ssh-from-admins", role, ssh, ssh, a.AdminCIDRs)
		if role != main {
			among("ssh", role, ssh, ssh, main)
		}
	}
	return rules
}
