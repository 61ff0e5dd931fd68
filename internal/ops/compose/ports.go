package compose

import (
	"cmp"
	"fmt"
	"hash/crc32"
	"math"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds"
	"devctl/stacks"
)

var portKeys = []rule{
	obey("expose ports.[].app_protocol ports.[].host_ip ports.[].mode ports.[].name ports.[].protocol ports.[].published ports.[].target",
		"for TCP and UDP; a port with an address such as `127.0.0.1` is [not published](../guides/ports.md)"),
}

// span is a range of ports.
type span struct{ first, last int }

// spare are the ports that devctl chooses from. They lie between those of the Redis servers and those of outgoing connections.
var spare = span{api.LastServerPort + 1, 32767}

func (s span) size() int { return s.last - s.first + 1 }

// parseSpan reads 80 or 80-89.
func parseSpan(text string) (s span, ok bool) {
	from, to, found := strings.Cut(text, "-")
	if !found {
		to = from
	}
	first, err1 := strconv.ParseInt(from, 10, 32)
	last, err2 := strconv.ParseInt(to, 10, 32)
	return span{int(first), int(last)}, err1 == nil && err2 == nil && first <= last
}

// portsFor returns the service's ports of a protocol, or nil if there is no such protocol.
func (s *Service) portsFor(protocol string) *[]api.ServicePort {
	return map[string]*[]api.ServicePort{"": &s.Ports, "tcp": &s.Ports, "udp": &s.UDP}[strings.ToLower(protocol)]
}

// private reports whether a port is only for one address of its machine. Publishing it would open it to more clients.
func private(p types.ServicePortConfig) bool {
	address, _ := netip.ParseAddr(strings.Trim(p.HostIP, "[]"))
	return p.HostIP != "" && !address.IsUnspecified()
}

// wanted returns the ports at which a port may be published.
func wanted(p types.ServicePortConfig) (span, bool) {
	if cmp.Or(p.Published, "0") == "0" {
		return spare, true
	}
	return parseSpan(p.Published)
}

// refuseFloods reports services with too many ports, before Compose's library spends seconds on expanding their ranges.
func (l *reader) refuseFloods() {
	for _, d := range l.documents {
		services := valueAt(d.root, "services").Content
		for i := 1; i < len(services); i += 2 {
			count := 0
			for _, entry := range valueAt(services[i], "ports").Content {
				text, _ := template.SubstituteWithOptions(entry.Value, l.env.Resolve, template.WithoutLogging) // the library reports mistakes
				text, _, _ = strings.Cut(text[strings.LastIndex(text, ":")+1:], "/")
				if targets, ok := parseSpan(text); ok {
					count += targets.size()
				}
			}
			l.tooMany("services."+services[i-1].Value+".ports", count)
		}
	}
}

// tooMany reports a service that has more ports than it can have, and whether it does.
func (l *reader) tooMany(path string, count int) bool {
	if count > api.MaxServicePorts {
		l.report(path, "has %d ports, must be at most %d: use a smaller range, here and in the program's settings", count, api.MaxServicePorts)
	}
	return count > api.MaxServicePorts
}

// ports translates the ports that other services and clients reach. Where devctl has a choice, choosePorts publishes them later.
func (l *reader) ports(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name + ".ports"
	if l.tooMany(path, len(s.Ports)) {
		return
	}

	for _, p := range s.Ports {
		list := out.portsFor(p.Protocol)
		port := api.ServicePort{Target: int(p.Target)}
		switch at, ok := wanted(p); {
		case list == nil:
			l.report(path, "has a port for %s, must be tcp or udp", p.Protocol)
			continue
		case !ok:
			l.report(path, "has the published port %q, must be a port or a range, for example 8000", p.Published)
		case !l.portsExist(s.Name, port.Target, at.first, at.last):
		case private(p):
			first := s.Ports[slices.IndexFunc(s.Ports, private)] // one note is enough for a range
			l.note(path, "ports at %s are not published: other services reach them, and you with `devctl forward %s %d`", first.HostIP, s.Name, first.Target)
		case at.size() == 1:
			port.Published = at.first
		}

		if p.Mode == "host" {
			l.note(path, "the mode host has no effect: clients use the stack's endpoint")
		}
		switch protocol := strings.ToLower(p.AppProtocol); {
		case protocol == "":
		case list == &out.Ports && slices.Contains([]string{"http", "grpc", "h2c"}, protocol):
			port.HTTP = true
			port.HTTP2 = protocol == "h2c"
		default:
			l.note(path, "the app_protocol %s has no effect: the data passes unchanged", protocol)
		}

		if !slices.Contains(*list, port) { // it may be there for IPv4 and for IPv6
			*list = append(*list, port)
		}
	}

	l.expose(out, s)
}

// expose adds the ports that only other services reach.
func (l *reader) expose(out *Service, s types.ServiceConfig) {
	path := "services." + s.Name + ".expose"
	for _, text := range s.Expose {
		numbers, protocol, _ := strings.Cut(text, "/")
		targets, ok := parseSpan(numbers)
		list := out.portsFor(protocol)
		if !ok || list == nil {
			l.report(path, "has %q, must be a port or a range, for example 5432 or 5140/udp", text)
			continue
		}
		if !l.portsExist(s.Name, targets.first, targets.last) || l.tooMany(path, targets.size()) {
			return
		}
		for port := targets.first; port <= targets.last; port++ {
			if !slices.ContainsFunc(*list, func(p api.ServicePort) bool { return p.Target == port }) {
				*list = append(*list, api.ServicePort{Target: port})
			}
		}
		if l.tooMany(path, len(out.Ports)+len(out.UDP)) {
			return
		}
	}
}

// portsExist reports whether all numbers are ports. If not, that is a problem of the service.
func (l *reader) portsExist(service string, ports ...int) bool {
	at := slices.IndexFunc(ports, func(port int) bool { return port < 1 || port > math.MaxUint16 })
	if at >= 0 {
		l.report("services."+service, "has the port %d, must be from 1 to %d", ports[at], math.MaxUint16)
	}
	return at < 0
}

// portConflicts reports ports that are taken, and then chooses those that the files leave open.
func (l *reader) portConflicts(all []Service, spec *stacks.Spec) {
	moved := *spec // some of its ports give way
	both := slices.Concat(l.earlier, all)
	publish(&moved, both)
	d := moved.Deployment(api.ServiceImages{}, nil)
	d.Services = moved.Composed

	for _, protocol := range []string{"tcp", "udp"} {
		owners, suffix := kinds.TakenPorts(d), ""
		if protocol == "udp" {
			owners, suffix = kinds.TakenUDP(d), "/udp"
		}
		for _, s := range both {
			reported := map[string]bool{} // once for a range
			for _, p := range *s.portsFor(protocol) {
				switch owner := owners[p.Published]; {
				case p.Published == 0:
				case owner == "":
					owners[p.Published] = s.Name
				case !reported[owner]:
					reported[owner] = true
					l.report(l.portsPath(s), "publishes port %d%s, as %s does: choose another one", p.Published, suffix, owner)
				}
			}
		}

		for i := range all {
			l.choosePorts(&all[i], protocol, owners)
		}
	}

	l.siteConflicts(all, spec)
	l.noteMoves(all, spec)
}

func (l *reader) portsPath(s Service) string { return "services." + s.Name + ".ports" }

// choosePorts publishes the ports that have no number, or a range of them. The choice depends on the service's name, so that it stays
// when other services come and go.
func (l *reader) choosePorts(s *Service, protocol string, owners map[int]string) {
	list := s.portsFor(protocol)
	var chosen []string
	for _, p := range l.project.Services[s.Name].Ports {
		at := slices.IndexFunc(*list, func(q api.ServicePort) bool { return q.Target == int(p.Target) && q.Published == 0 })
		among, ok := wanted(p)
		if !ok || among.size() == 1 || private(p) || s.portsFor(p.Protocol) != list || at < 0 {
			continue
		}
		start, port := int(crc32.ChecksumIEEE([]byte(s.Name))>>8+p.Target), &(*list)[at]
		for n := 0; n < among.size() && port.Published == 0; n++ {
			if number := among.first + (start+n)%among.size(); owners[number] == "" {
				port.Published, owners[number] = number, s.Name
			}
		}
		if port.Published == 0 {
			l.report(l.portsPath(*s), "needs a port from %d to %d, but all are taken: choose another one", among.first, among.last)
		}
		chosen = append(chosen, fmt.Sprintf("%d:%d/%s", port.Published, port.Target, protocol))
	}
	if most := 3; len(chosen) > most {
		chosen = append(chosen[:most], fmt.Sprintf("and %d more", len(chosen)-most))
	}
	if len(chosen) > 0 {
		l.note(l.portsPath(*s), "published as %s", strings.Join(chosen, ", "))
	}
}

// noteMoves says where devctl's own ports go if services publish them.
func (l *reader) noteMoves(all []Service, spec *stacks.Spec) {
	after, before := *spec, spec.OptionalPorts()
	publish(&after, all)
	for now, key := range after.OptionalPorts() {
		for _, s := range all {
			for _, p := range s.Ports {
				if p.Published > 0 && before[p.Published] == key {
					l.note(l.portsPath(s), "takes port %d from %s, which moves to %d", p.Published, key, now)
				}
			}
		}
	}
}

// Publish adds the ports that the services of a cloud stack publish to its spec, for the firewall.
func Publish(spec *stacks.Spec, env []string) error {
	if !spec.Facts().Firewall {
		return nil
	}
	all, err := Load(spec, env, &Vault{StackUnknown: true})
	publish(spec, all)
	return err
}

// WithPorts returns a copy of the spec that knows the ports of its services, if this machine can read their files.
func WithPorts(spec stacks.Spec, env []string) *stacks.Spec {
	all, _ := Load(&spec, env, &Vault{Offline: true}) // other commands report mistakes
	publish(&spec, all)
	return &spec
}

// UnusedPorts returns the result of Spec.UnusedPorts, if this machine can read the files of the services.
func UnusedPorts(spec stacks.Spec, env []string) []stacks.Problem {
	if len(spec.Endpoint.PortCIDRs) == 0 {
		return nil
	}
	all, err := Load(&spec, env, &Vault{Offline: true, StackUnknown: true})
	if err != nil {
		return nil
	}
	publish(&spec, all)
	return spec.UnusedPorts()
}

func publish(spec *stacks.Spec, all []Service) {
	plain := lists.Map(all, func(s Service) api.Service { return s.Service })
	spec.Publish(plain)
}

// publishesTCP reports whether clients can connect to a service, even if devctl has yet to choose the port.
func (l *reader) publishesTCP(service string) bool {
	return slices.ContainsFunc(l.project.Services[service].Ports, func(p types.ServicePortConfig) bool {
		return !private(p) && !strings.EqualFold(p.Protocol, "udp")
	})
}
