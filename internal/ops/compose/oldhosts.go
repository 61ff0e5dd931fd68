package compose

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"devctl/internal/base/lists"
	"devctl/internal/ops/drafts"
	"devctl/stacks"
)

// OldHost is a variable of a service that names a host which the service's stack does not have.
type OldHost struct {
	Service, Variable, Host string
	Instead                 string // the variable that has the right host on each stack
}

var hostInText = regexp.MustCompile(`[a-z0-9-]+(\.[a-z0-9-]+)*`)

// OldHosts returns the variables in which a new stack still has the hosts of the app from which it was derived.
func OldHosts(spec *stacks.Spec, app drafts.App) (found []OldHost) {
	instead := map[string]string{} // by host
	for _, part := range app.Parts {
		for _, service := range slices.Sorted(maps.Keys(part.Sites)) {
			for _, site := range part.Sites[service] {
				instead[site.Host] = hostPrefix + addressSuffix(service)
			}
		}
	}
	vault := &Vault{Offline: true, StackUnknown: true}
	services := readProjects(spec, []string{"PWD=.", "HOME=~"}, vault).services // `config check` reports mistakes
	for _, s := range services {
		for _, site := range s.Sites {
			delete(instead, site.Host)
		}
	}
	for _, s := range services {
		for _, name := range slices.Sorted(maps.Keys(s.Environment)) {
			hosts := hostInText.FindAllString(strings.ToLower(vault.reveal(s.Environment[name])), -1)
			if host, old := lists.Find(hosts, func(host string) bool { return instead[host] != "" }); old {
				found = append(found, OldHost{Service: s.Name, Variable: name, Host: host, Instead: instead[host]})
			}
		}
	}
	return found
}
