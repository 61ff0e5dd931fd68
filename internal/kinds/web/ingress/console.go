package ingress

import (
	"fmt"
	"slices"

	"devctl/api"
)

// ConsoleClashes returns the services that are in the way of the console's host, which may be "". Even below a path, the scripts of a
// service could act for the console's users.
func ConsoleClashes(services []api.Service, host string) (out []Problem) {
	if host == "" {
		return nil
	}
	for _, s := range services {
		if slices.ContainsFunc(s.Sites, func(site api.Site) bool { return site.Host == host }) {
			out = append(out, Problem{Service: s.Name, Text: fmt.Sprintf("has %s, as %s does: choose another name", host, api.SettingConsoleHost)})
		}
	}
	if len(api.Hosts(services)) == 0 { // otherwise Problems has them
		out = append(out, clashes(services, "the console")...)
	}
	return out
}
