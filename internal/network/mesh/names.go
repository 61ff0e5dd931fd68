package mesh

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// record is a name with its address.
type record struct {
	name    string
	address netip.Addr
}

// neighbour is a service as another one sees it.
type neighbour struct {
	*Service
	names  []string
	shared int // networks
}

// neighbours returns the services that s reaches. Those with more networks in common come first, so that a project finds its own db
// before that of a project with which it shares an external network.
func (m Map) neighbours(s *Service) (out []neighbour) {
	for n := range m.Services {
		other := &m.Services[n]
		if shared := s.shared(other); len(shared) > 0 && other.Address.IsValid() {
			names := append([]string{other.Name}, other.Aliases...)
			for _, network := range shared {
				names = append(names, other.Joins[network]...)
			}
			out = append(out, neighbour{other, names, len(shared)})
		}
	}
	slices.SortStableFunc(out, func(a, b neighbour) int { return b.shared - a.shared })
	return out
}

// serviceRecords returns the names that a container has for itself and for services. The first record of a name counts.
func (m Map) serviceRecords(c container) []record {
	var links, names, hostnames []record
	for _, s := range m.neighbours(c.Service) {
		address := s.Address
		// The only instance of a service can listen at the service's names, as with Docker.
		if s.Name == c.Service.Name && c.Address.IsValid() && !slices.ContainsFunc(s.Instances, func(i Instance) bool { return i.Number > 1 }) {
			address = c.Address
		}
		for _, name := range slices.Sorted(maps.Keys(c.Service.Links)) {
			if slices.Contains(s.names, c.Service.Links[name]) {
				links = append(links, record{name, address})
			}
		}
		for _, name := range s.names {
			names = append(names, record{name, address})
		}
		if s.Hostname != "" {
			hostnames = append(hostnames, record{s.Hostname, address})
		}
	}
	own := []record{{c.Hostname, cmp.Or(c.Address, c.Bridge)}}
	if !c.Address.IsValid() { // a single command, whose service may have the same name
		return slices.Concat(links, names, hostnames, own)
	}
	return slices.Concat(own, links, names, hostnames)
}

// records returns all names that a container knows: those of services, and then those of their instances.
func (m Map) records(c container, down map[netip.Addr]bool) []record {
	if c.Service == nil {
		return nil
	}
	out := m.serviceRecords(c)
	for _, s := range m.neighbours(c.Service) {
		for _, i := range slices.Concat(s.running(down), s.Instances) {
			for _, name := range s.names {
				out = append(out, record{name + "-" + strconv.Itoa(i.Number), i.Address})
			}
		}
	}
	return out
}

// hosts returns the /etc/hosts of a container. With it, the names of services need no name server.
func (m Map) hosts(c container) string {
	var b strings.Builder
	b.WriteString("127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n")
	seen := map[string]bool{"localhost": true}
	for _, name := range slices.Sorted(maps.Keys(c.Service.Hosts)) {
		seen[strings.ToLower(name)] = true
		for _, address := range c.Service.Hosts[name] {
			fmt.Fprintln(&b, address, name)
		}
	}
	short, _, _ := strings.Cut(c.Hostname, ".")
	for _, r := range append(m.serviceRecords(c), record{short, cmp.Or(c.Address, c.Bridge)}) {
		if name := strings.ToLower(r.name); !seen[name] {
			seen[name] = true
			fmt.Fprintln(&b, r.address, r.name)
		}
	}
	return b.String()
}

// resolver is where containers find the name server, as with Docker.
const resolver = "127.0.0.11"

// resolvConf returns the /etc/resolv.conf of a container. search are the node's domains.
func (c container) resolvConf(search []string) string {
	options := []string{"ndots:0"} // the name of a service comes before the search domains
	if s := c.Service; s != nil {
		if options = append(options, s.Options...); len(s.Search) > 0 {
			search = s.Search
		}
	}
	text := "nameserver " + resolver + "\noptions " + strings.Join(options, " ") + "\n"
	if len(search) > 0 {
		text += "search " + strings.Join(search, " ") + "\n"
	}
	return text
}
