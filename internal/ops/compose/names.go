package compose

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/internal/kinds/services/containers"
)

// naming is how the services of a project get their names and networks in the stack.
type naming struct {
	// scope is the start of the names of its services and networks. It is empty for the stack's own project.
	scope string
	// divided is set if the services need their networks: some are apart, or other projects may share one.
	divided bool
	inFiles map[string]string // the names of services in the files, by those in the stack
}

// stackName returns the name in the stack of a service in the files. It is also part of the names of units and images.
func (n naming) stackName(written string) string {
	const longest = 40
	name := strings.Trim(strings.NewReplacer("_", "-", ".", "-").Replace(strings.ToLower(n.scope+"-"+written)), "-")
	if name == "" || name[0] <= '9' {
		name = "s" + name
	}
	if len(name) > longest {
		name = fmt.Sprintf("%.*s-%.3x", longest-7, name, sha256.Sum256([]byte(name)))
	}
	return name
}

// keysInFiles splits a path, and gives its service the name that it has in the files.
func (n naming) keysInFiles(path string) []string {
	keys := strings.Split(path, ".")
	if len(keys) > 1 && keys[0] == "services" && n.inFiles[keys[1]] != "" {
		keys[1] = n.inFiles[keys[1]]
	}
	return keys
}

// rename gives the services of the project their names in the stack.
func (l *reader) rename() {
	services, written := types.Services{}, types.Services{}
	l.inFiles = map[string]string{}
	for _, name := range slices.Sorted(maps.Keys(l.project.Services)) {
		s, needs := l.project.Services[name], types.DependsOnConfig{}
		for other, how := range s.DependsOn {
			needs[l.stackName(other)] = how
		}
		s.Name, s.DependsOn = l.stackName(name), needs
		if l.inFiles[s.Name] != "" {
			l.report("services."+s.Name, "and %s are both called %s in the stack: rename one of them", name, s.Name)
		}
		services[s.Name], written[s.Name], l.inFiles[s.Name] = s, l.written[name], name
		if s.Name != name && s.Name != l.scope+"-"+name {
			l.note("services."+s.Name, "is called %s in devctl's commands; other services can use both names", s.Name)
		}
	}
	l.project.Services, l.written = services, written
}

// names finds the names and the networks of a service.
func (l *reader) names(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name
	if !containers.ServiceName.MatchString(s.Name) || s.Name == "localhost" {
		l.report(path, "is not a host name that other services can use: choose another one")
	}
	l.join(out, s)
	l.resolver(out, s)
	out.Aliases = append(out.Aliases, s.ContainerName, l.inFiles[s.Name])
	slices.Sort(out.Aliases)
	out.Aliases = append([]string(nil), slices.DeleteFunc(slices.Compact(out.Aliases), func(name string) bool { return name == s.Name || name == "" })...)
	for _, name := range slices.Concat(out.Aliases, slices.Concat(slices.Collect(maps.Values(out.Network.Joins))...)) {
		other, taken := l.project.Services[name]
		if taken && name != s.Name && l.together(s, other) || !containers.HostName.MatchString(name) {
			l.report(path, "has the other name %q, must be a host name that no other service has", name)
		}
	}
	if out.Network.Hostname = s.Hostname; s.Hostname != "" && s.DomainName != "" {
		out.Network.Hostname += "." + s.DomainName
		l.note(path+".domainname", "becomes part of the host name")
	} else if s.DomainName != "" {
		l.note(path+".domainname", "has no effect without hostname")
	}
	if name := out.Network.Hostname; name != "" && (len(name) > 64 || !containers.HostName.MatchString(name)) {
		l.report(path+".hostname", "is %q, must be at most 64 letters, digits, dots, hyphens and underscores", name)
	}
}

// nameConflicts reports names that two services want.
func (l *reader) nameConflicts(all []Service) {
	aliases := map[[2]string]string{} // the services that have them, by network and name
	for _, s := range all {
		joins := s.Network.Joins
		if joins == nil {
			joins = map[string][]string{"": nil}
		}
		for _, network := range slices.Sorted(maps.Keys(joins)) {
			for _, name := range slices.Concat(s.Aliases, joins[network]) {
				if other := aliases[[2]string{network, name}]; other != "" && other != s.Name {
					l.report("services."+s.Name, "has the other name %q, as %s does: choose another one", name, other)
				}
				aliases[[2]string{network, name}] = s.Name
			}
		}
		for i := range all {
			if other := &all[i]; other.hasInstance(s.Name) {
				l.report("services."+s.Name, "is also the name of an instance of %s: choose another one", other.Name)
			}
		}
	}
}
