package compose

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/kinds/services/containers"
	"devctl/internal/kinds/services/environments"
	"devctl/stacks"
)

// The starts of the variables with the address of a service. Its name follows, in capitals.
const (
	urlPrefix  = containers.URLVariable + "_"
	hostPrefix = "DEVCTL_HOST_"
)

// proxyVariable has the range from which the proxies connect to containers. On a laptop, it is not a private one, which
// apps would trust by themselves.
const proxyVariable = "DEVCTL_PROXY_RANGE"

func addressSuffix(service string) string {
	return strings.ToUpper(separators.ReplaceAllString(service, "_"))
}

// offerAddresses lets the project's files use these variables. The hosts are in the same files, so another reader finds
// them, and only if a file asks.
func (l *reader) offerAddresses(spec *stacks.Spec, env []string) {
	l.addresses = sync.OnceValue(func() types.Mapping {
		first := newReader(env, &Vault{Offline: true, StackUnknown: true, unwritten: l.vault.unwritten})
		first.scope = l.scope
		first.git = l.git
		if _, _ = first.load(spec); first.project == nil { // l reports the mistakes
			return nil
		}
		addresses := first.addressesIn(l.vault.Environment)
		addresses[proxyVariable] = spec.Network.CIDR
		return addresses
	})
}

// addressesIn returns the variables for an environment, or for the stack itself.
func (l *reader) addressesIn(environment string) types.Mapping {
	out := types.Mapping{}
	for _, name := range slices.Sorted(maps.Keys(l.project.Services)) {
		var s Service
		l.sites(&s, l.extensionOf(name))
		site, found := containers.MainSite(s.Sites)
		if !found {
			continue
		}
		if environment != "" {
			site.Host = environments.HostIn(environment, site.Host)
		}
		suffix := addressSuffix(l.inFiles[name])
		out[urlPrefix+suffix], out[hostPrefix+suffix] = site.URL(), site.Host
	}
	return out
}

// withAddresses returns a lookup that also knows the addresses of services and proxies.
func (l *reader) withAddresses(lookup func(string) (string, bool)) func(string) (string, bool) {
	return func(name string) (string, bool) {
		isAddress := strings.HasPrefix(name, urlPrefix) || strings.HasPrefix(name, hostPrefix) || name == proxyVariable
		if value, set := lookup(name); set || !isAddress {
			return value, set
		}
		if l.addresses == nil { // this reader looks for the hosts
			return "unknown.invalid", true
		}
		l.env.Merge(l.addresses()) // Compose's library reads env_file with these
		return l.addresses().Resolve(name)
	}
}
