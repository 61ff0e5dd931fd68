package stacks

import (
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/crypto/ssh"

	"devctl/api"
	"devctl/internal/kinds"
)

var stackName = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,18}[a-z0-9])?$`)

// CheckStackName says what is wrong with a stack's name. The name is part of host, container and network names.
func CheckStackName(name string) error {
	if stackName.MatchString(name) {
		return nil
	}
	return fmt.Errorf("stack name %q must be at most 20 lower-case letters, digits and hyphens, "+
		"start with a letter and not end with a hyphen, for example staging-2", shorten(name))
}

// validate checks rules that concern several keys. Single values were already checked, and invalid ones are in unsound.
func (l *loader) validate() {
	l.validateProvider()
	l.validateDomain()
	l.validateWorkingMains()
	l.validateGroups()
	l.validateRedis()
	l.validateZones()
	l.validatePlan()
	l.validateDataMax()
	l.validatePorts()
	l.validateClients()
	l.validateEgress()
	l.validateRequired(kindKeys())
	l.validateLogin()
	l.validateFloating()
	l.validateServerSettings()
	l.validateBalancers()
	l.validateAlarms()
	l.validateApps()
}

func (l *loader) validateDomain() {
	const longest = 253 // in DNS
	if len(l.spec.Domain) > longest {
		l.invalid("devctl:domain", shorten(l.spec.Domain), "must have at most %d characters", longest)
	}
}

func (l *loader) validateGroups() {
	worker := l.spec.Nodes.Worker
	if l.sound("devctl:nodes.worker.min", "devctl:nodes.worker.max") && worker.Max < worker.Min {
		l.invalid("devctl:nodes.worker.max", worker.Max, "must be a number from min, %d, to %d", worker.Min, maxWorkers)
	}
}

func (l *loader) validateRedis() {
	redis, data, zones := l.spec.Redis, l.spec.Nodes.Data.Count, len(l.spec.Network.Zones)
	if l.sound("devctl:redis.shards") && redis.Shards > 0 && redis.Shards < minShards {
		l.unsound["devctl:redis.shards"] = true
		l.invalid("devctl:redis.shards", redis.Shards, "must be %s", wantShards)
	}

	if redis.Shards == 0 {
		if l.sound("devctl:redis.shards", "devctl:nodes.data.count", "devctl:nodes.data.disk") && data > 0 && l.spec.Nodes.Data.Disk == 0 {
			l.invalid("devctl:nodes.data.count", data, "must be 0: only Redis uses data nodes without a disk, and devctl:redis.shards is 0")
		}
		return
	}

	if l.sound("devctl:redis.shards", "devctl:nodes.data.count") && data < redis.Shards {
		l.invalid("devctl:nodes.data.count", data, "must be at least %d, one node for the primary of each of the %d shards: "+
			"losing one data node must leave a majority of primaries", redis.Shards, redis.Shards)
	}
	if l.sound("devctl:redis.replicas", "devctl:nodes.data.count") && data < redis.Replicas+1 {
		l.invalid("devctl:nodes.data.count", data, "must be at least %d: a primary and its %d replicas each need their own node",
			redis.Replicas+1, redis.Replicas)
	}

	if l.sound("devctl:nodes.data.count") && data > api.MaxMembers {
		l.invalid("devctl:nodes.data.count", data, "must be at most %d, the limit of members in a Redis Cluster, because every data node runs one",
			api.MaxMembers)
	}
	if l.sound("devctl:redis.shards", "devctl:redis.replicas") && redis.Shards*(1+redis.Replicas) > api.MaxMembers {
		l.invalid("devctl:redis.replicas", redis.Replicas, "must be at most %d with %d shards: a Redis Cluster has at most %d members",
			api.MaxMembers/redis.Shards-1, redis.Shards, api.MaxMembers)
	}

	if l.spec.Provider != ProviderDigitalOcean && l.sound("devctl:redis.replicas", "devctl:network.zones") && redis.Replicas > 0 && zones < redis.Replicas+1 {
		l.invalid("devctl:redis.replicas", redis.Replicas, "must be at most %d, one fewer than the %d zones in devctl:network.zones: "+
			"a primary and its replicas each need their own zone", zones-1, zones)
	}
}

func (l *loader) validateZones() {
	first := map[string]int{}
	for i, zone := range l.spec.Network.Zones {
		if before, found := first[zone]; found && l.sound("devctl:network.zones") {
			l.invalid(fmt.Sprintf("devctl:network.zones[%d]", i), strconv.Quote(zone),
				"must be unique: devctl:network.zones[%d] is the same", before)
			continue
		}
		first[zone] = i
	}
}

// validatePlan checks that every node and the endpoint get an address from the plan in derive.go.
func (l *loader) validatePlan() {
	if !l.sound("devctl:network.cidr") {
		return
	}
	plan := l.spec.plan()
	if inside := netip.MustParsePrefix(insideNodes); plan.Overlaps(inside) && (len(l.spec.Services) > 0 || len(l.spec.OptionalPorts()) > 0) {
		l.invalid("devctl:network.cidr", plan, "must be outside %s in a stack with services: they use these addresses inside each node", inside)
	}
	if limit := plan.maxData(); l.sound("devctl:nodes.data.count") && l.spec.Nodes.Data.Count > limit {
		l.invalid("devctl:nodes.data.count", l.spec.Nodes.Data.Count,
			"must be at most %d, the number of addresses for data nodes in devctl:network.cidr %s", limit, plan)
	}
	address := l.spec.Endpoint.Address
	if address == "" || !l.sound("devctl:endpoint.address") {
		return
	}
	if free := plan.endpoints(); l.spec.Provider == ProviderLocal && !slices.Contains(free, address) {
		l.invalid("devctl:endpoint.address", strconv.Quote(address), "must be an address in devctl:network.cidr %s that no node can get: "+
			"%s to %s, %s or %s", plan, free[0], free[len(free)-3], free[len(free)-2], free[len(free)-1])
	}
}

// reservedPorts have the same meaning on all nodes of all stacks. You can therefore read firewall rules and packet
// captures without the spec. Redis ports are not included, because they depend on the shards and are only open on data
// nodes.
var reservedPorts = map[int]string{
	api.EtcdClientPort: "etcd's clients",
	api.EtcdPeerPort:   "etcd's members",
	api.ControllerPort: "the controllers' API",
	api.AgentPort:      "the agents",
	api.PagePort:       "the controllers' web page",
	api.MrRedisPort:    "the controllers' interface for mr-redis",
}

func (l *loader) validatePorts() {
	const port, statsPort = "devctl:endpoint.port", "devctl:endpoint.statsPort"
	endpoint := l.spec.Endpoint
	members := api.AllRedisMemberPorts(l.spec.ShardPorts())
	for _, wanted := range []struct {
		path   string
		number int
	}{{port, endpoint.Port}, {statsPort, endpoint.StatsPort}} {
		if user, reserved := reservedPorts[wanted.number]; reserved && l.sound(wanted.path) {
			l.invalid(wanted.path, wanted.number, "must be another port: devctl uses this one for %s", user)
		}
		if wanted.number >= api.FirstInstancePort && wanted.number <= api.LastServerPort && l.sound(wanted.path) {
			l.invalid(wanted.path, wanted.number, "must be another port: %d to %d are for services and Redis servers on request", api.FirstInstancePort, api.LastServerPort)
		}
		if wanted.number >= api.RedisPort(1) && wanted.number <= api.RedisPort(l.spec.ShardPorts()) && l.sound(wanted.path) {
			l.invalid(wanted.path, wanted.number, "must be another port: each Redis shard has one from %d", api.RedisPort(1))
		}
		if wanted.number >= members.First && wanted.number <= members.Last && l.sound(wanted.path) {
			l.invalid(wanted.path, wanted.number, "must be another port: the members of the Redis Cluster have %s", members)
		}
	}

	if l.sound(port, statsPort) && endpoint.Port == endpoint.StatsPort {
		l.invalid(statsPort, endpoint.StatsPort, "must differ from %s", port)
	}

	d := l.spec.wanted()
	used := kinds.WorkerPorts(d)
	for _, wanted := range kinds.Listeners(d) {
		if n := wanted.Port; l.sound(wanted.Setting, port, statsPort) && (used[n] != "" || n == endpoint.Port || n >= api.FirstInstancePort && n <= api.LastServerPort) {
			l.invalid(wanted.Setting, n, "must be another port: devctl uses this one")
		}
		used[wanted.Port] = wanted.User
	}
}

// sound reports whether the values at all these paths are valid.
func (l *loader) sound(paths ...string) bool {
	for _, path := range paths {
		for path != "" {
			if l.unsound[path] {
				return false
			}
			path, _ = parent(path)
		}
	}
	return true
}

func (l *loader) invalid(path string, value any, format string, args ...any) {
	message := fmt.Sprintf("is %v, ", value) + fmt.Sprintf(format, args...)
	l.problems = append(l.problems, l.spec.source.problem(path, fmt.Sprint(value), message))
}

// CheckCIDR says what is wrong with an IPv4 range.
func CheckCIDR(value string) string {
	prefix, err := netip.ParsePrefix(value)
	switch {
	case err != nil:
		return "must be an IPv4 range, for example 192.0.2.0/24"
	case !prefix.Addr().Is4():
		return "must be an IPv4 range: the network has no IPv6"
	case prefix != prefix.Masked():
		return fmt.Sprintf("must be %s: the bits after the prefix must be zero", prefix.Masked())
	}
	return ""
}

// insideNodes contains units.ServiceNetwork and units.ContainerNetwork.
const insideNodes = "198.19.0.0/16"

// notUnicast are ranges that machines cannot use.
var notUnicast = []netip.Prefix{
	netip.MustParsePrefix("0.0.0.0/8"),
	netip.MustParsePrefix("127.0.0.0/8"),
	netip.MustParsePrefix("169.254.0.0/16"),
	netip.MustParsePrefix("224.0.0.0/3"),
}

// checkNetwork says what is wrong with a range for a stack's network.
func checkNetwork(value string) string {
	if message := CheckCIDR(value); message != "" {
		return strings.Replace(message, "192.0.2.0/24", "198.18.0.0/24", 1)
	}
	prefix := netip.MustParsePrefix(value)
	switch {
	case prefix.Bits() > maxPrefix:
		return fmt.Sprintf("must be /%d or larger: a smaller network has too few addresses for the nodes", maxPrefix)
	case prefix.Bits() < minPrefix:
		return fmt.Sprintf("must be /%d or smaller: clouds allow no larger network", minPrefix)
	}
	for _, reserved := range notUnicast {
		if prefix.Overlaps(reserved) {
			return fmt.Sprintf("must be outside %s, which is not for machines; for example 198.18.0.0/24", reserved)
		}
	}
	return ""
}

func checkAddress(value string) string {
	if address, err := netip.ParseAddr(value); err != nil || !address.Is4() {
		return "must be an IPv4 address, for example 198.18.0.10"
	}
	return ""
}

func checkSSHKey(value string) string {
	if _, _, _, rest, err := ssh.ParseAuthorizedKey([]byte(value)); err != nil || len(rest) > 0 || strings.ContainsAny(value, "\r\n") {
		return `must be one SSH public key, a line such as "ssh-ed25519 AAAA… you@example"`
	}
	return ""
}
