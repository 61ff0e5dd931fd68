package compose

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/stacks"
)

var portKeys = []rule{
	obey("expose ports.[].app_protocol ports.[].host_ip ports.[].mode ports.[].name ports.[].protocol ports.[].published ports.[].target",
		"but not a single `host_ip`, `mode: host`, or another protocol than TCP"),
}

// ports translates the ports that other services and clients reach.
func (l *reader) ports(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name + ".ports"
	for _, p := range s.Ports {
		p.Protocol, p.AppProtocol = strings.ToLower(p.Protocol), strings.ToLower(p.AppProtocol)
		if p.Protocol != "" && p.Protocol != "tcp" {
			l.report(path, "has a port for %s, must be tcp", p.Protocol)
		}
		if p.Mode == "host" {
			l.report(path, "has the mode host, must be ingress: ports are published at the stack's endpoint")
		}
		if p.HostIP != "" && p.HostIP != "0.0.0.0" {
			l.report(path, "has the address %s: leave it out, because ports are published at the stack's endpoint. For a port that only other services use, write expose", p.HostIP)
		}
		published, err := strconv.Atoi(cmp.Or(p.Published, "0"))
		if err != nil {
			l.report(path, "has the published ports %s, must be one port, for example 8000:80", p.Published)
		}
		if published == 0 && err == nil {
			l.report(path, "does not say where port %d is published: write \"%d:%d\", or expose for a port that only other services use", p.Target, p.Target, p.Target)
		}
		if !slices.Contains([]string{"", "http"}, p.AppProtocol) {
			l.report(path, "has the app_protocol %s, must be http or missing", p.AppProtocol)
		}
		out.Ports = append(out.Ports, api.ServicePort{Target: int(p.Target), Published: published, HTTP: p.AppProtocol == "http"})
	}
	for _, text := range s.Expose {
		port, err := strconv.Atoi(strings.TrimSuffix(text, "/tcp"))
		if err != nil {
			l.report("services."+s.Name+".expose", "has %q, must be a TCP port, for example 5432", text)
			continue
		}
		if !slices.ContainsFunc(out.Ports, func(p api.ServicePort) bool { return p.Target == port }) {
			out.Ports = append(out.Ports, api.ServicePort{Target: port})
		}
	}
	for _, p := range out.Ports {
		for _, port := range slices.Compact([]int{p.Target, cmp.Or(p.Published, p.Target)}) {
			if port < 1 || port > math.MaxUint16 {
				l.report("services."+s.Name, "has the port %d, must be from 1 to %d", port, math.MaxUint16)
			}
		}
	}
}

// portConflicts reports ports that are taken.
func (l *reader) portConflicts(all []Service, spec *stacks.Spec) {
	owners, optional := portsOf(spec), spec.OptionalPorts()
	for _, s := range all {
		path := "services." + s.Name + ".ports"
		for _, p := range s.Ports {
			switch owner := owners[p.Published]; {
			case p.Published == 0:
			case optional[p.Published] != "":
				l.report(path, "publishes port %d, as %s does: choose another one. Or change %[3]s.port in the spec, or remove %[3]s to turn it off", p.Published, owner, optional[p.Published])
			case owner != "":
				l.report(path, "publishes port %d, as %s does: choose another one", p.Published, owner)
			case p.Published >= api.FirstInstancePort && p.Published <= api.LastServerPort:
				l.report(path, "publishes port %d, must not be from %d to %d: devctl uses these ports itself", p.Published, api.FirstInstancePort, api.LastServerPort)
			default:
				owners[p.Published] = s.Name
			}
		}
	}
}

// Publish adds the ports that the services of a cloud stack publish to its spec, for the firewall.
func Publish(spec *stacks.Spec, env []string) error {
	if spec.Provider == stacks.ProviderLocal {
		return nil
	}
	all, err := Load(spec, env, &Vault{})
	spec.Published = nil
	for _, s := range all {
		for _, p := range s.Ports {
			if p.Published > 0 {
				spec.Published = append(spec.Published, p.Published)
			}
		}
	}
	slices.Sort(spec.Published)
	return err
}

// portsOf returns the ports of the workers that are already taken, and who uses them.
func portsOf(spec *stacks.Spec) map[int]string {
	return kinds.TakenPorts(spec.Deployment(api.ServiceImages{}, nil))
}
