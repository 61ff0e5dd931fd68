package stacks

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/invopop/jsonschema"
	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/network/hostnet"
)

// Servers are existing machines, by the names of their nodes. Each is a main node that also works.
type Servers map[string]Server

// Server is a machine that devctl reaches with SSH.
type Server struct {
	SSH     string `json:"ssh" yaml:"ssh"`                             // [user@]host[:port]
	Address string `json:"address,omitempty" yaml:"address,omitempty"` // IPv4, for clients and the other servers
	// Machine identifies the installation, and is not in the stack file. A replaced or reinstalled server has another one.
	Machine string `json:"-" yaml:"-"`
}

// Names returns the names in order.
func (s Servers) Names() []string { return slices.Sorted(maps.Keys(s)) }

func (s Servers) String() string {
	items := lists.Map(s.Names(), func(name string) string {
		return fmt.Sprintf("%s: {ssh: %s, address: %s}", name, s[name].SSH, s[name].Address)
	})
	return "{" + strings.Join(items, ", ") + "}"
}

// SetMachine sets the Machine of a server, if there is one with this name.
func (s Servers) SetMachine(name, machine string) {
	if server, found := s[name]; found {
		server.Machine = machine
		s[name] = server
	}
}

// AddressInSSH returns the host in SSH if it is an IPv4 address, or else "".
func (s Server) AddressInSSH() string {
	host, _, _ := strings.Cut(s.SSH[strings.LastIndex(s.SSH, "@")+1:], ":")
	if checkAddress(host) != "" {
		return ""
	}
	return host
}

const (
	serversPath = "devctl:servers"
	patternSSH  = `^([A-Za-z0-9_][A-Za-z0-9._-]*@)?[A-Za-z0-9_][A-Za-z0-9._-]*(:[1-9][0-9]{0,4})?$`
	wantSSH     = "[USER@]HOST[:PORT] or an alias of your SSH config, for example root@203.0.113.1"
	wantPublic  = "the IPv4 address at which clients and the other servers reach it"
)

var serverName = regexp.MustCompile(`^main-[1-9]$`)

var serversKey = key{path: serversPath, required: true, provider: ProviderServers,
	example: Servers{"main-1": {SSH: "root@203.0.113.1"}},
	doc: "Your own Debian servers, for the provider servers: one, or three to nine. ssh is [USER@]HOST[:PORT] or an alias. " +
		"address is the IPv4 address for clients and the other servers, by default the one in ssh.",
	want:  "a mapping from main-1 to main-9 to servers, for example {main-1: {ssh: root@203.0.113.1}}",
	field: func(s *Spec) any { return &s.Servers },
}

func describeServers(s *jsonschema.Schema) {
	server := mapping("")
	server.Properties.Set("ssh", &jsonschema.Schema{Type: "string", Pattern: patternSSH})
	server.Properties.Set("address", &jsonschema.Schema{Type: "string", Pattern: patternAddress})
	server.Required = []string{"ssh"}
	s.Type, s.PropertyNames, s.AdditionalProperties = "object", &jsonschema.Schema{Pattern: serverName.String()}, server
}

func (l *loader) servers(k key, n *yaml.Node) Servers {
	all := Servers{}
	l.eachKey(n, k.path, k.want, func(name, value *yaml.Node) {
		path := child(k.path, name.Value)
		if !serverName.MatchString(name.Value) {
			l.unsound[k.path] = true
			l.report(name, path, name.Value, "is not the name of a server: use main-1 to main-9")
			return
		}
		l.spec.source.positions[path] = position{name.Line, name.Column}
		all[name.Value] = l.server(path, value)
	})
	return all
}

func (l *loader) server(path string, n *yaml.Node) (s Server) {
	l.eachKey(n, path, "a mapping such as {ssh: root@203.0.113.1}", func(name, value *yaml.Node) {
		full := child(path, name.Value)
		l.spec.source.positions[full] = position{value.Line, value.Column}
		switch name.Value {
		case "ssh":
			l.text(key{pattern: patternSSH, want: wantSSH}, resolve(value), full, &s.SSH)
		case "address":
			l.text(key{check: checkAddress, want: wantPublic}, resolve(value), full, &s.Address)
		default:
			l.report(name, full, name.Value, "unknown key of a server"+hint(name.Value, []string{"ssh", "address"}))
		}
	})

	setDefault(&s.Address, s.AddressInSSH())
	switch {
	case !l.sound(path+".ssh", path+".address"):
	case s.SSH == "":
		l.missing(path+".ssh", wantSSH)
	case s.Address == "":
		l.missing(path+".address", wantPublic)
	}
	return s
}

func (s *Spec) fillInServers() {
	s.Nodes = Nodes{Main: MainNodes{Count: len(s.Servers)}}
	if !s.source.has("devctl:redis.shards") {
		s.Redis.Shards = 0
	}
	if len(s.Servers) > 0 {
		s.Network.Zones = lists.Map(s.Servers.Names(), serverZone)
	}
	setDefault(&s.Endpoint.TLS, api.TLSRequired)
}

func serverNumber(name string) int { return int(name[len(name)-1] - '0') }

// serverZone gives each server its own zone, because devctl cannot know which of them fail together.
func serverZone(name string) string { return string(rune('a' + serverNumber(name) - 1)) }

// serverNodes returns the main nodes. Their numbers may have gaps, so that any server can be removed.
func (s *Spec) serverNodes() []api.Identity {
	return lists.Map(s.Servers.Names(), func(name string) api.Identity {
		address := s.plan().at(mainOffset + serverNumber(name))
		return api.Identity{Stack: s.Stack, Name: name, Role: api.RoleMain, Works: true, Zone: serverZone(name), Address: address}
	})
}

func (l *loader) validateServers() {
	for _, unused := range []struct{ path, why string }{
		{"devctl:nodes", "devctl:servers lists the nodes"},
		{"devctl:network.zones", "each server is a zone"},
		{"devctl:sshKeys", "devctl never changes who can log in"},
	} {
		if l.spec.source.has(unused.path) {
			l.invalid(unused.path, "given", "must be left out with provider servers: %s", unused.why)
		}
	}

	if shards := l.spec.Redis.Shards; shards > 0 {
		l.invalid("devctl:redis.shards", shards, "must be 0 with provider servers: use Redis servers instead of the cluster")
		l.spec.Redis.Shards = 0 // its other problems do not matter
	}
	if count := len(l.spec.Servers); (count == 0 || count == 2) && l.sound(serversPath) {
		l.invalid(serversPath, fmt.Sprint("a mapping of ", count), "must have one server, or at least three: two stop if either fails")
	}

	owners := map[string]string{}
	for _, name := range l.spec.Servers.Names() {
		text, path := l.spec.Servers[name].Address, child(serversPath, name)
		switch address, err := netip.ParseAddr(text); {
		case err != nil: // it was reported
		case owners[text] != "":
			l.invalid(path, "at "+strconv.Quote(text), "must have its own address: %s has the same", owners[text])
		case !address.IsGlobalUnicast():
			l.invalid(path, "at "+strconv.Quote(text), "must have the key address with %s", wantPublic)
		case l.spec.plan().Contains(address):
			l.invalid(path, "at "+strconv.Quote(text), "must be outside devctl:network.cidr: choose an unused range there")
		}
		owners[text] = name
	}
}

// ListensOn reports whether the stack may listen on a port of its nodes. protocol is tcp or udp. Call Publish first.
func (s *Spec) ListensOn(protocol string, port int) bool {
	if protocol == "udp" && port == hostnet.Port {
		return true
	}
	return slices.ContainsFunc(s.ports(), func(p kind.Port) bool {
		return p.Name != "ssh" && cmp.Or(p.Protocol, "tcp") == protocol && p.First <= port && port <= p.Last
	})
}

// serverDisks counts each installation as a disk. The controllers then know that a replaced server has lost its
// volumes, and start nothing with empty ones. out may be nil.
func (s *Spec) serverDisks(out *Outputs) map[string]api.Disk {
	disks := map[string]api.Disk{}
	for name, server := range s.Servers {
		switch {
		case server.Machine != "":
			disks[name] = api.Disk{ID: server.Machine, Device: api.VolumesDir}
		case out != nil && out.Disks[name].ID != "":
			disks[name] = out.Disks[name]
		default:
			disks[name] = api.Disk{ID: "new"}
		}
	}
	return disks
}
