package routes

import (
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/scheduler"
)

// hosts returns the /etc/hosts of all instances, which are sorted by service. There, each service has its names and its
// address. An instance finds itself under its own host name.
func hosts(all []scheduler.Instance) []api.File {
	var own []string
	var services []string
	for n, i := range all {
		own = append(own, loopback+" "+i.Name()) // Alpine only reads 512 bytes of a line
		if n == 0 || all[n-1].Service.Name != i.Service.Name {
			services = append(services, strings.Join(append([]string{i.Reach.Address, i.Service.Name}, i.Service.Aliases...), " "))
		}
	}
	content := strings.Join(slices.Concat(services, []string{loopback + " localhost", "::1 localhost ip6-localhost ip6-loopback"}, slices.Compact(own)), "\n") + "\n"
	return []api.File{{Path: scheduler.HostsFile, Mode: 0o444, Content: content, Live: true}}
}

const loopback = "127.0.0.1"
