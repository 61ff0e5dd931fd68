// Package mesh connects the containers of services on all nodes. It gives each instance an address, answers DNS queries, and keeps
// networks apart. The kernel carries the packets. The ports that a service declares go through the services' proxy instead.
package mesh

import (
	"encoding/json"
	"hash/crc32"
	"net/netip"
	"slices"
	"strings"

	"devctl/api"
	"devctl/units"
)

// MapFile contains the Map on a node. It comes with the services' proxy.
const MapFile = api.ServicesDir + "/" + units.ServicesProxyName + "/network.json"

// Map is what all nodes know about the network between services.
type Map struct {
	Stack    netip.Prefix              `json:"stack"` // contains all nodes
	Nodes    map[netip.Addr]netip.Addr `json:"nodes"` // their addresses in units.InstanceNetwork, by those in Stack
	Services []Service                 `json:"services"`
	// Local are ports of the endpoint that containers reach at their own node, so that its address may move.
	Local []LocalPorts `json:"local,omitempty"`
	// Egress is as in api.Deployment.
	Egress []api.Destination `json:"egress,omitempty"`
}

// LocalPorts is a range of TCP ports at an address.
type LocalPorts struct {
	Address netip.Addr `json:"address"`
	First   int        `json:"first"`
	Last    int        `json:"last"`
}

// Service is a service in a Map.
type Service struct {
	Name    string   `json:"name"`
	Aliases []string `json:"aliases,omitempty"` // on all of its networks
	api.Network
	Address   netip.Addr `json:"address,omitzero"` // zero without instances
	TCP       []int      `json:"tcp,omitempty"`    // the ports that a proxy serves at Address
	UDP       []int      `json:"udp,omitempty"`
	Instances []Instance `json:"instances,omitempty"`
}

// Instance is a unit on a node. During an update, two can have one number.
type Instance struct {
	Number  int        `json:"number"`
	Unit    string     `json:"unit"`
	Node    netip.Addr `json:"node"`
	Address netip.Addr `json:"address"`         // in units.InstanceNetwork
	Ports   []int      `json:"ports,omitempty"` // of the node, for the proxies
	// Retiring is as in api.Instance.
	Retiring bool `json:"retiring,omitempty"`
}

// Parse reads the content of MapFile.
func Parse(text string) (Map, error) {
	var m Map
	err := json.Unmarshal([]byte(text), &m)
	return m, err
}

// File returns MapFile. It is live, so that a change does not reload the proxy.
func (m Map) File() api.File {
	text, _ := json.MarshalIndent(m, "", "") // it is plain data; previews compare lines
	// Users choose some of the texts, and the agent must not find placeholders for secrets in them.
	content := strings.ReplaceAll(string(text), "$", `\u0024`)
	return api.File{Path: MapFile, Mode: 0o444, Content: content + "\n", Live: true}
}

// Service returns the service with a name, or nil.
func (m Map) Service(name string) *Service {
	if at := slices.IndexFunc(m.Services, func(s Service) bool { return s.Name == name }); at >= 0 {
		return &m.Services[at]
	}
	return nil
}

// Allocate gives addresses to the nodes and to all instances. They keep those that they have in the older maps. New addresses are
// scattered, so that one which a program has cached is unlikely to belong to another service soon.
func (m *Map) Allocate(nodes []netip.Addr, older ...Map) {
	had, taken := map[string]netip.Addr{}, map[netip.Addr]bool{}
	keep := func(key string, address netip.Addr) {
		if !had[key].IsValid() && !taken[address] {
			had[key], taken[address] = address, true
		}
	}
	for _, old := range older {
		for node, address := range old.Nodes {
			keep(node.String(), address)
		}
		for _, s := range old.Services {
			for _, i := range s.Instances {
				keep(i.Node.String()+i.Unit, i.Address)
			}
		}
	}

	all := netip.MustParsePrefix(units.InstanceNetwork)
	first, size := all.Addr().As4(), uint32(1)<<(32-all.Bits())
	take := func(key string) netip.Addr {
		for start, tries := crc32.ChecksumIEEE([]byte(key)), uint32(0); !had[key].IsValid() && tries < size; tries++ {
			if n := (start + tries) % size; byte(n) != 0 && byte(n) != 255 { // some programs refuse these
				keep(key, netip.AddrFrom4([4]byte{first[0], first[1], first[2] + byte(n>>8), byte(n)}))
			}
		}
		return had[key]
	}

	m.Nodes = map[netip.Addr]netip.Addr{}
	for _, node := range nodes {
		m.Nodes[node] = take(node.String())
	}
	for _, s := range m.Services {
		for n, i := range s.Instances {
			s.Instances[n].Address = take(i.Node.String() + i.Unit)
		}
	}
}

var defaultJoins = map[string][]string{api.DefaultNetwork: nil}

func (s *Service) joins() map[string][]string {
	if len(s.Joins) == 0 {
		return defaultJoins
	}
	return s.Joins
}

// shared returns the networks that two services have in common, sorted.
func (s *Service) shared(other *Service) (out []string) {
	for name := range s.joins() {
		if _, found := other.joins()[name]; found {
			out = append(out, name)
		}
	}
	slices.Sort(out)
	return out
}

// divided reports whether the stack has other networks than the default one.
func (m Map) divided() bool {
	return slices.ContainsFunc(m.Services, func(s Service) bool { return len(s.Joins) > 0 })
}

// running returns the instances that are neither down nor retiring, or all if there are none.
func (s *Service) running(down map[netip.Addr]bool) []Instance {
	if up := slices.DeleteFunc(slices.Clone(s.Instances), func(i Instance) bool { return down[i.Address] || i.Retiring }); len(up) > 0 {
		return up
	}
	return s.Instances
}
