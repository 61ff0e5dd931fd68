package compose

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/kinds/services/containers"
	"devctl/units"
)

var networkKeys = []rule{
	obey("container_name hostname domainname links external_links networks.*.aliases", "see [service discovery](../guides/network.md#service-discovery)"),
	obey("dns dns_opt dns_search extra_hosts.*", "`host-gateway` is the service's node"),
	obey("/networks.*.name /networks.*.internal /networks.*.external /networks.*.external.name", "see [networks](../guides/network.md#network-isolation)"),
	obey("network_mode", "only `bridge` and `none`"),
	obey("networks.*.ipv4_address", "devctl chooses the address, with a note; refused if the file uses the address elsewhere"),
	obey("/networks.*.driver_opts.*", "only the MTU and the name of the bridge, which have no effect"),
	adapt("/networks.*.ipam mac_address networks.*.mac_address", "has no effect: devctl chooses the addresses, and services find each other by name"),
	adapt("/networks.*.enable_ipv6 networks.*.ipv6_address", "has no effect: services reach each other with IPv4", "false"),
	adapt("/networks.*.attachable /networks.*.labels networks.*.priority networks.*.gw_priority", "has no effect: a container has one interface for all its networks"),
	refuse("/networks.*.driver", "write bridge: other drivers need the network of one particular machine", "bridge", "overlay"),
	refuse("/networks.*.enable_ipv4", "remove it: services reach each other with IPv4", "true"),
	refuse("networks /networks", "remove it: a container has one interface for all its networks"),
}

// connect prepares the project for the keys that concern several services.
func (l *reader) connect() {
	l.rename()
	for _, name := range slices.Sorted(maps.Keys(l.project.Services)) {
		s := l.project.Services[name]
		l.dependOnLinks(s)
		if l.internal(s) && len(s.Ports) > 0 {
			l.note("services."+name+".ports", "are not published, as with Docker: the service is only on internal networks")
			for _, p := range s.Ports {
				s.Expose = append(s.Expose, fmt.Sprint(p.Target, "/", cmp.Or(p.Protocol, "tcp")))
			}
			s.Ports = nil
			l.project.Services[name] = s
		}
		l.divided = l.divided || l.scope != "" || s.NetworkMode == "none"
	}
	l.divided = l.divided || !l.allTogether()
	l.noteConditions()

	for name, network := range l.project.Networks {
		l.divided = l.divided || bool(network.External)
		for _, option := range slices.Sorted(maps.Keys(network.DriverOpts)) {
			if path := "networks." + name + ".driver_opts"; strings.HasSuffix(option, ".mtu") || strings.HasSuffix(option, ".bridge.name") {
				l.note(path, "has no effect: devctl creates the interfaces")
			} else {
				l.report(path, "has %s, which only Docker's own networks know: remove it", option)
			}
		}
	}
}

// noteConditions notes what others wait for in each service.
func (l *reader) noteConditions() {
	l.conditions = map[string][]string{}
	for _, s := range l.project.Services {
		for name, dependency := range s.DependsOn {
			l.conditions[name] = append(l.conditions[name], dependency.Condition)
		}
	}
}

// dependOnLinks lets a service start after those that it links to.
func (l *reader) dependOnLinks(s types.ServiceConfig) {
	for _, link := range s.Links {
		written, _, _ := strings.Cut(link, ":")
		other, found := l.project.Services[l.stackName(written)]
		if !found {
			l.report("services."+s.Name+".links", "has %s, must be a service", written)
		} else if _, needed := s.DependsOn[other.Name]; !needed {
			s.DependsOn[other.Name] = types.ServiceDependency{Condition: types.ServiceConditionStarted, Required: true}
			if findCircle(l.project.Services, s.Name) != nil {
				delete(s.DependsOn, other.Name)
				l.report("services."+s.Name+".links", "has %s, which needs this service first: remove the link, because the name works without it", written)
			}
		}
	}
}

// networks returns the keys of a service's networks, sorted.
func networks(s types.ServiceConfig) []string {
	if len(s.Networks) == 0 && s.NetworkMode != "none" {
		return []string{api.DefaultNetwork}
	}
	return slices.Sorted(maps.Keys(s.Networks))
}

// networkName returns the name of a network in the stack. All projects share those with a name, and the external ones.
func (l *reader) networkName(key string) string {
	if network := l.project.Networks[key]; network.Name != "" || network.External || l.scope == "" {
		return cmp.Or(network.Name, key)
	}
	return l.scope + "_" + key
}

// together reports whether two services have a network in common.
func (l *reader) together(a, b types.ServiceConfig) bool {
	return slices.ContainsFunc(networks(a), func(own string) bool {
		return slices.ContainsFunc(networks(b), func(other string) bool { return l.networkName(own) == l.networkName(other) })
	})
}

// allTogether reports whether each two services have a network in common.
func (l *reader) allTogether() bool {
	byNetworks := map[string]types.ServiceConfig{} // one service stands for all that have the same networks
	for _, s := range l.project.Services {
		byNetworks[strings.Join(networks(s), " ")] = s
	}

	for _, a := range byNetworks {
		for _, b := range byNetworks {
			if !l.together(a, b) {
				return false
			}
		}
	}
	return true
}

// internal reports whether none of a service's networks leads out of the stack.
func (l *reader) internal(s types.ServiceConfig) bool {
	return !slices.ContainsFunc(networks(s), func(key string) bool { return !l.project.Networks[key].Internal })
}

// defaultEgress returns what a service without its own key can connect to outside the stack.
func (l *reader) defaultEgress(s types.ServiceConfig) []string {
	if l.internal(s) {
		return []string{}
	}
	return l.egress
}

// join finds the networks of a service, and its aliases there. If all services reach each other, they are on the default network.
func (l *reader) join(out *Service, s types.ServiceConfig) {
	path, joins := "services."+s.Name, map[string][]string{}
	switch mode, other, _ := strings.Cut(s.NetworkMode, ":"); mode {
	case "", "default":
	case "bridge":
		l.note(path+".network_mode", "puts the service on the default network")
	case "none":
		joins["none."+s.Name] = nil
	case "service", "container":
		l.report(path+".network_mode", "shares the network of %s, which may run on another node: remove it, and connect to %[1]s instead of localhost", other)
	default:
		l.report(path+".network_mode", "is %s, which needs the network of one particular machine: remove it, and list the service's ports under ports", mode)
	}
	for _, key := range networks(s) {
		settings, name := cmp.Or(s.Networks[key], &types.ServiceNetworkConfig{}), l.networkName(key)
		if joins[name] = append(joins[name], settings.Aliases...); !l.divided {
			out.Aliases = append(out.Aliases, settings.Aliases...)
		}
		if settings.Ipv4Address != "" {
			l.fixedAddress(path+".networks."+key+".ipv4_address", settings.Ipv4Address, l.inFiles[s.Name])
		}
	}
	if l.divided {
		out.Network.Joins = joins
	}
	if l.divided && slices.ContainsFunc(s.CapAdd, forges) {
		l.note(path+".cap_add", "lets a program forge its address, and so reach services on other networks")
	}
}

// fixedAddress refuses the address of a service if other settings rely on it.
func (l *reader) fixedAddress(path, address, service string) {
	uses, pattern := 0, regexp.MustCompile(`\b`+regexp.QuoteMeta(strings.ToValidUTF8(address, ""))+`\b`)
	for _, d := range l.documents {
		eachScalar(d.root, func(n *yaml.Node) { uses += len(pattern.FindAllString(n.Value, 1)) })
	}
	if uses > 1 {
		l.report(path, "is used elsewhere in the file, but devctl chooses the addresses: write %s there instead of %s", service, address)
	} else {
		l.note(path, "has no effect: other services reach it as %s", service)
	}
}

// dockersResolver is where each container finds its name server.
const dockersResolver = "127.0.0.11"

// resolver finds the names that only this service knows, and its name servers.
func (l *reader) resolver(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name
	for _, server := range s.DNS {
		if server == "" || server == dockersResolver { // both mean the usual name servers
			continue
		}
		address, err := parseAddress(server)
		if err != nil || !address.Is4() {
			l.report(path+".dns", "has %s, must be an IPv4 address", server)
		}
		out.DNS = append(out.DNS, address)
	}

	out.Network.Search = s.DNSSearch
	out.Network.Options = s.DNSOpts
	if links := l.links(path, s); len(links) > 0 {
		out.Network.Links = links
	}
	if hosts := l.extraHosts(path, s); len(hosts) > 0 {
		out.Network.Hosts = hosts
	}
}

// links returns the services that this one knows under other names, by these names.
func (l *reader) links(path string, s types.ServiceConfig) map[string]string {
	links := map[string]string{}
	for at, link := range slices.Concat(s.Links, s.ExternalLinks) {
		target, name, _ := strings.Cut(link, ":")
		if name == "" || name == target {
			continue
		}

		links[name] = target
		if at < len(s.Links) {
			links[name] = l.stackName(target)
		}
		if !containers.HostName.MatchString(name) {
			l.report(path+".links", "has the name %q, must be a host name", name)
		}
	}
	return links
}

func (l *reader) extraHosts(path string, s types.ServiceConfig) map[string][]netip.Addr {
	hosts := map[string][]netip.Addr{}
	for _, name := range slices.Sorted(maps.Keys(s.ExtraHosts)) {
		for _, text := range slices.Sorted(slices.Values(s.ExtraHosts[name])) {
			if text == "host-gateway" {
				text = units.Gateway
				l.note(path+".extra_hosts", "leads %s to the service's node, not to your machine", name)
			}

			address, err := parseAddress(text)
			if err != nil || address.Zone() != "" || !containers.HostName.MatchString(name) {
				l.report(path+".extra_hosts", "has %s=%s, must be a host name and an IP address", name, text)
			}
			hosts[name] = append(hosts[name], address)
		}
	}
	return hosts
}
