package stacks

import (
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
)

// Closes reports whether the firewall lets no client use a published port.
func (s *Spec) Closes(port int, udp bool) bool {
	return s.Facts().Firewall && len(s.portClients(port, udp, nil)) == 0
}

// closedPorts returns each published port that no client can use. Call Publish first.
func (s *Spec) closedPorts() []api.PortRange {
	isOpen := func(p api.PortRange) bool { return !s.Closes(p.First, p.UDP) }
	return slices.DeleteFunc(singlePorts(s.Published, s.PublishedUDP), isOpen)
}

// undecidedPorts returns the closedPorts that portCidrs does not list.
func (s *Spec) undecidedPorts() []api.PortRange {
	return lists.Filter(s.closedPorts(), func(p api.PortRange) bool { return s.Endpoint.PortCIDRs.keyOf(p) == "" })
}

// ClosedPortNotes says how to open the published ports for which the spec names no clients. Call Publish first.
func (s *Spec) ClosedPortNotes() []Problem {
	ports := joinPorts(s.undecidedPorts())
	if len(ports) == 0 {
		return nil
	}
	const text = "only your services reach %s, because the spec names no clients: to let some in, add `portCidrs: %s` under devctl:endpoint"
	return []Problem{s.source.problem(portCIDRsKey, "", fmt.Sprintf(text, namePorts(ports), openTo(ports, "ADDRESS/32")))}
}

// Lockouts returns a problem for each default that would lock out clients whom the last update has let in. The spec
// must then decide.
func (s *Spec) Lockouts(last *Outputs) (out []Problem) {
	if last.Endpoint.TLS == api.TLSOptional && s.Endpoint.TLS == api.TLSRequired && !s.source.has(tlsKey) && s.mayHavePlainClients() {
		const text = "is missing, so Redis would refuse the clients that connect without TLS today: " +
			"write required if all use TLS, or optional until they do"
		out = append(out, s.source.problem(tlsKey, "", text))
	}
	return out
}

// mayHavePlainClients reports whether required TLS could refuse a client. Services need none for a Redis server.
func (s *Spec) mayHavePlainClients() bool {
	outsiders, _ := s.clients(nameServers)
	hasServers := s.Nodes.Data.Disk > 0 || len(s.Servers) > 0
	return s.Redis.Shards > 0 || hasServers && len(outsiders) > 0
}

func singlePorts(tcp, udp []int) (out []api.PortRange) {
	for _, port := range tcp {
		out = append(out, api.PortRange{First: port, Last: port})
	}
	for _, port := range udp {
		out = append(out, api.PortRange{First: port, Last: port, UDP: true})
	}
	return out
}

// joinPorts turns sorted ports in a row into one range.
func joinPorts(ports []api.PortRange) (out []api.PortRange) {
	for _, p := range ports {
		if end := len(out) - 1; end >= 0 && out[end].UDP == p.UDP && out[end].Last+1 == p.First {
			out[end].Last = p.Last
		} else {
			out = append(out, p)
		}
	}
	return out
}

func namePorts(ports []api.PortRange) string {
	return "port " + strings.Join(lists.Map(ports, api.PortRange.String), ", ")
}

func openTo(ports []api.PortRange, clients ...string) PortCIDRs {
	out := PortCIDRs{}
	for _, p := range ports {
		out[p.String()] = clients
	}
	return out
}

// KnownClosed returns Closed for an api.DeployRequest. It is nil if the outputs name no published port, as those of an access file.
func (o *Outputs) KnownClosed() []string {
	if len(o.Published)+len(o.PublishedUDP) == 0 {
		return nil
	}
	return append([]string{}, o.Closed...)
}
