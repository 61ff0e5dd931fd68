package cluster

import (
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/internal/redis"
)

// Behind the endpoint, all members announce the same host. Clients such as go-redis keep the health of a member under its
// address, so a failed replica must not have the port of its primary.
//
// A member always listens at the port of its shard, and announces that port when it starts. The leader then gives it one
// of api.RedisMemberPorts to announce. Replicas also connect to the announced port, so each node forwards these ports.

// ForwardingRules returns the input for nft with which the node at an IPv4 address leads the announced ports to its members.
func ForwardingRules(node netip.Addr) string {
	var members strings.Builder
	for shard := 1; shard <= api.MaxShards; shard++ {
		fmt.Fprintf(&members, "\t\ttcp dport %s dnat to %s:%d\n", api.RedisMemberPorts(shard), node, api.RedisPort(shard))
	}

	return fmt.Sprintf(`table ip devctl_redis
flush table ip devctl_redis
table ip devctl_redis {
	chain members {
%[2]s	}
	chain others {
		type nat hook prerouting priority -100
		ip daddr %[1]s jump members
	}
	chain own {
		type nat hook output priority -100
		ip daddr %[1]s jump members
	}
}
`, node, &members)
}

// listeningAt returns where a member listens that announces an address.
func listeningAt(announced netip.AddrPort) netip.AddrPort {
	port := int(announced.Port())
	for shard := 1; shard <= api.MaxShards; shard++ {
		if api.RedisMemberPorts(shard).Overlaps(api.PortRange{First: port, Last: port}) {
			return netip.AddrPortFrom(announced.Addr(), uint16(api.RedisPort(shard)))
		}
	}
	return announced
}

// announcePorts changes the ports that members announce, where portFor differs.
func (p *picture) announcePorts() (steps []step) {
	listed := p.listedPorts()
	for _, m := range p.members {
		o, answers := p.answers(m)
		if !answers {
			continue
		}

		port := portFor(m, o.self, listed)
		if port != o.self.port {
			listed[port] = append(listed[port], o.self.id)
			command := redis.Command{"CONFIG", "SET", "cluster-announce-port", strconv.Itoa(port)}
			steps = append(steps, step{m.Address, command, ""})
		}
	}
	return steps
}

// listedPorts returns the IDs that any member lists with a port, by port. These include failed and replaced members.
func (p *picture) listedPorts() map[int][]string {
	listed := map[int][]string{}
	for _, o := range p.seen {
		for _, n := range o.nodes {
			if !n.handshake && !slices.Contains(listed[n.port], n.id) {
				listed[n.port] = append(listed[n.port], n.id)
			}
		}
	}
	return listed
}

// portFor returns the port that a member should announce. It keeps its port if all others are taken.
func portFor(m Member, self node, listed map[int][]string) int {
	ports := api.RedisShardPorts(m.Shard)
	shared := ports[0]
	free := func(port int) bool {
		return !slices.ContainsFunc(listed[port], func(id string) bool { return id != self.id })
	}

	switch {
	case self.host == "" && slices.Contains(ports, self.port):
		return shared
	case !m.Forwarded, self.port != shared && free(self.port):
		return self.port
	}

	if i := slices.IndexFunc(ports[1:], free); i >= 0 {
		return ports[1+i]
	}
	return self.port
}
