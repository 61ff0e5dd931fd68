package compose

import (
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/kinds/containers"
)

var networkKeys = []rule{
	obey("container_name dns networks.*.aliases /networks.*.name", ""),
	refuse("hostname", "remove it: other services find an instance by the service's name"),
	refuse("links", "remove it: every service finds all others by their names"),
	refuse("networks /networks", "remove it: all services of a stack share one network, which devctl makes", "bridge", "false"),
	refuse("/networks.*.internal", "write x-devctl: {egress: []} for services that must not reach the internet", "false"),
}

// names finds the other names of a service. All services of a stack share one network, so it refuses networks that keep two
// of them apart.
func (l *reader) names(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name
	if !containers.ServiceName.MatchString(s.Name) || s.Name == "localhost" {
		l.report(path, "must be at most 40 lower-case letters, digits and hyphens, and start with a letter: other services use it as a host name")
	}
	for _, server := range s.DNS {
		address, err := netip.ParseAddr(server)
		if err != nil || !address.Is4() || address.IsLoopback() {
			l.report(path+".dns", "has %s, must be an IPv4 address that the nodes reach", server)
		}
		out.DNS = append(out.DNS, address)
	}
	if s.ContainerName != "" {
		out.Aliases = append(out.Aliases, s.ContainerName)
	}
	for _, network := range slices.Sorted(maps.Keys(s.Networks)) {
		if s.Networks[network] != nil {
			out.Aliases = append(out.Aliases, s.Networks[network].Aliases...)
		}
	}
	slices.Sort(out.Aliases)
	out.Aliases = slices.DeleteFunc(slices.Compact(out.Aliases), func(name string) bool { return name == s.Name })
	for _, name := range out.Aliases {
		if _, taken := l.project.Services[name]; taken || !containers.HostName.MatchString(name) {
			l.report(path, "has the other name %q, must be a host name that no other service has", name)
		}
	}
	for _, other := range slices.Sorted(maps.Keys(l.project.Services)) {
		theirs := networks(l.project.Services[other])
		if other > s.Name && !slices.ContainsFunc(networks(s), func(name string) bool { return slices.Contains(theirs, name) }) {
			l.report(path+".networks", "keeps %s and %s apart, but all services of a stack share one network: give both a common one", s.Name, other)
		}
	}
}

// networks returns the names of a service's networks.
func networks(s types.ServiceConfig) []string {
	if len(s.Networks) == 0 {
		return []string{"default"}
	}
	return slices.Collect(maps.Keys(s.Networks))
}

// nameConflicts reports names that two services want.
func (l *reader) nameConflicts(all []Service) {
	aliases := map[string]string{} // the services that have them
	for _, s := range all {
		for _, name := range s.Aliases {
			if other := aliases[name]; other != "" {
				l.report("services."+s.Name, "has the other name %q, as %s does: choose another one", name, other)
			}
			aliases[name] = s.Name
		}
		for _, other := range all {
			number, found := strings.CutPrefix(s.Name, other.Name+"-")
			if n, err := strconv.Atoi(number); found && err == nil && n <= other.Instances {
				l.report("services."+s.Name, "is also the name of an instance of %s: choose another one", other.Name)
			}
		}
	}
}
