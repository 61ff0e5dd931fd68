package stacks

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgreshost"
	"devctl/internal/network/hostnet"
)

const (
	clientCIDRsKey = "devctl:endpoint.clientCidrs"
	portCIDRsKey   = "devctl:endpoint.portCidrs"
	tlsKey         = "devctl:endpoint.tls"
)

// Names of devctl's own ports in portCidrs. Their numbers can change, and an outdated number would open them to other clients.
const (
	nameRedis    = "redis"
	nameServers  = "redisServers"
	namePostgres = "postgres"
)

// namesOfRules are the names in portCidrs by kind.Port.Name.
var namesOfRules = map[string]string{
	"redis": nameRedis, "shards": nameRedis, "members": nameRedis, "servers": nameServers, "postgres": namePostgres,
}

// nameOfSetting returns the name in portCidrs for a key such as devctl:page.port.
func nameOfSetting(key string) string {
	mapping, _ := parent(key)
	return strings.TrimPrefix(mapping, namespace)
}

func portNames() []string {
	names := []string{nameRedis, nameServers, namePostgres}
	for _, setting := range kinds.Settings() {
		if strings.HasSuffix(setting.Key, ".port") {
			names = append(names, nameOfSetting(setting.Key))
		}
	}
	return names
}

// clientKey returns the key of portCidrs for a port that a service or a listener has at the endpoint.
func (s *Spec) clientKey(port int, udp bool, listeners []api.Listener) string {
	if i := slices.IndexFunc(listeners, func(l api.Listener) bool { return l.Port == port }); i >= 0 && !udp {
		return nameOfSetting(listeners[i].Setting)
	}
	return s.Endpoint.PortCIDRs.keyOf(api.PortRange{First: port, Last: port, UDP: udp})
}

// portClients returns who can connect to a port that a service, a listener or the hostnames have at the endpoint.
func (s *Spec) portClients(port int, udp bool, listeners []api.Listener) []string {
	key := s.clientKey(port, udp, listeners)
	cidrs, _ := s.clients(key)
	if key == "" && len(cidrs) == 0 && !udp && s.isPublic(port) {
		return []string{hostnet.Anywhere}
	}
	return cidrs
}

// isPublic reports whether everyone reaches a TCP port for which the spec names no clients. On a cloud, that only
// applies to hostnames, and an empty clientCidrs closes them.
func (s *Spec) isPublic(port int) bool {
	if port != api.HTTPPort && port != api.HTTPSPort {
		return false
	}
	return len(s.Servers) > 0 || !s.source.has(clientCIDRsKey) && !slices.Contains(s.Published, port)
}

// clients returns who can connect to the ports with this key of portCidrs, and where the spec says so.
func (s *Spec) clients(key string) (cidrs []string, path string) {
	if own, found := s.Endpoint.PortCIDRs[key]; found {
		return lists.Union(own), child(portCIDRsKey, key)
	}
	return lists.Union(s.Endpoint.ClientCIDRs), clientCIDRsKey
}

func (l *loader) validateClients() {
	all := l.spec.Endpoint.PortCIDRs
	if len(all) == 0 || !l.sound("devctl:provider") {
		return
	}
	if !l.spec.Facts().Firewall {
		l.invalid(portCIDRsKey, "given", "must be left out on the local provider, whose endpoint only this machine reaches")
		return
	}

	own := kinds.Ports(l.spec.onCloud())
	for _, key := range all.keys() {
		ports, numbers := parsePorts(key)
		if !numbers {
			continue
		}

		path := child(portCIDRsKey, key)
		if other := all.keyOf(ports); other != key {
			l.refuse(path, "overlaps %s: list each port once", other)
		}

		for _, p := range own {
			switch taken := (api.PortRange{First: p.First, Last: p.Last}); {
			case p.Role != api.RoleWorker || !ports.Overlaps(taken):
			case slices.Contains(p.From, kind.Admins):
				l.refuse(path, "must leave out %s: devctl:adminCidrs says who reaches it", taken)
			case slices.Contains(p.From, kind.Clients):
				l.refuse(path, "must leave out %s: use the key %s for it", taken, namesOfRules[p.Name])
			}
		}
	}
}

// OpenToAll returns a warning for each way to Redis or PostgreSQL that the whole internet can use.
func (s *Spec) OpenToAll() (out []Problem) {
	// No organization has more than a /8.
	huge := func(cidr string) bool { return netip.MustParsePrefix(cidr).Bits() < 8 }
	for _, way := range []struct {
		key, what string
		exists    bool
	}{
		{nameRedis, "the Redis Cluster", s.Redis.Shards > 0 && !s.Redis.Open},
		{nameRedis, "the Redis Cluster, which needs no login because of devctl:redis.open", s.Redis.Shards > 0 && s.Redis.Open},
		{nameServers, "the Redis servers on request", s.Nodes.Data.Disk > 0 || len(s.Servers) > 0},
		{namePostgres, "the PostgreSQL servers", postgreshost.Wanted(s.onCloud())},
		{"page", "the page, which creates Redis servers without a login", s.Page.Port > 0},
		{"mrRedis", "mr-redis, which creates Redis servers without a login", s.MrRedis.Port > 0},
	} {
		if cidrs, path := s.clients(way.key); way.exists && slices.ContainsFunc(cidrs, huge) {
			out = append(out, s.source.problem(path, "", fmt.Sprintf("the internet can reach %s: list its clients in %s", way.what, child(portCIDRsKey, way.key))))
		}
	}
	return out
}

// UnusedPorts returns a warning for each number in portCidrs that no service publishes. The port that was meant may be open to
// other clients. Call Publish first.
func (s *Spec) UnusedPorts() (out []Problem) {
	for _, key := range s.Endpoint.PortCIDRs.keys() {
		ports, numbers := parsePorts(key)
		published := s.Published
		if len(s.Hosts()) > 0 {
			published = append([]int{api.HTTPPort, api.HTTPSPort}, published...)
		}
		if ports.UDP {
			published = s.PublishedUDP
		}
		if !numbers || slices.ContainsFunc(published, func(n int) bool { return n >= ports.First && n <= ports.Last }) {
			continue
		}
		fix := "correct or remove it"
		if setting := s.OptionalPorts()[ports.First]; setting != "" && !ports.UDP {
			fix = fmt.Sprintf("for %s, use the key %s", setting, strings.TrimPrefix(setting, namespace))
		}
		out = append(out, s.source.problem(child(portCIDRsKey, key), "", "has no effect, because no service publishes this port: "+fix))
	}
	return out
}
