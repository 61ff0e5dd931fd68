package haproxy

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"devctl/api"
)

// Instances come and go in each release, and a reload would leave an old process behind. So no setting depends on them.
// They only appear as servers and in maps, which the agent changes while HAProxy runs. See Follower.

// Routing is the part of a proxy's configuration that changes without a reload. A new process finds the same in its own files.
type Routing struct {
	Config  string                       `json:"config"`  // the ConfigID of the rest
	Servers map[string][]Server          `json:"servers"` // by backend
	Maps    map[string]map[string]string `json:"maps"`    // by file; keys and values have no spaces
}

// RoutingFile returns the path of the proxy's Routing.
func (p Proxy) RoutingFile() string { return p.file("instances.json") }

// files returns the routing's own file, and those of its maps.
func (r Routing) files(p Proxy) (out []api.File) {
	for _, path := range slices.Sorted(maps.Keys(r.Maps)) {
		out = append(out, mapFile(path, r.Maps[path]))
	}
	return append(out, jsonFile(p.RoutingFile(), r))
}

func mapFile(path string, entries map[string]string) api.File {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(entries)) {
		fmt.Fprintln(&b, key, entries[key])
	}
	return api.File{Path: path, Mode: 0o444, Content: b.String()}
}

// jsonFile has a line for each value, because nodes only download the lines that change.
func jsonFile[T Routes | Routing](path string, content T) api.File {
	text, _ := json.MarshalIndent(content, "", "") // it is plain data
	return api.File{Path: path, Mode: 0o444, Content: string(text) + "\n"}
}

// Renews reports whether a running proxy can get the new content of a file without a reload.
func (p Proxy) Renews(before string, after api.File) bool {
	if after.Path == p.Config() {
		id := ConfigID(after.Content)
		return id != "" && id == ConfigID(before)
	}
	return slices.Contains([]string{p.RoutesFile(), p.RoutingFile(), releasesFile, maintenanceFile}, after.Path)
}

// check is how often a proxy connects to a server that works.
type check string

const (
	unchecked check = ""
	often     check = "often"
	// rarely is enough where each client has its own connection, because a failed one takes the server out at once.
	rarely check = "rarely"
)

// checkTimes are the defaults of servers in the file. Those from the runtime API get no defaults.
const checkTimes = "inter 1s fastinter 200ms downinter 200ms fall 2 rise 1"

// Server is a way from one backend to an instance. The runtime API cannot change options, so other ones give it another name.
type Server struct {
	Name    string `json:"name"`
	Address string `json:"address"` // host:port
	Options string `json:"options,omitempty"`
	Check   check  `json:"check,omitempty"`
}

// server returns a way to a port of the instance.
func (i Instance) server(port int, c check, options ...string) Server {
	s := Server{Address: fmt.Sprint(i.Addr, ":", port), Check: c}
	s.Options = strings.Join(strings.Fields(strings.Join(options, " ")), " ")
	s.Name = fmt.Sprintf("%s.%.6s", i.Name, api.HashOf(s.words()))
	return s
}

// instanceOf returns the instance in the name of a Server, or "" for a server that only a reload changes.
func instanceOf(server string) string {
	if instance, _, found := strings.CutLast(server, "."); found {
		return instance
	}
	return ""
}

// settings returns what follows the address of a server. One that is checked is down after one refused connection.
func (s Server) settings() string {
	const observed = "check observe layer4 error-limit 1 on-error mark-down "
	switch s.Check {
	case often:
		return strings.TrimSpace(observed + s.Options)
	case rarely:
		return strings.TrimSpace(observed + "inter 30s " + s.Options)
	}
	return s.Options
}

func (s Server) words() string { return strings.TrimSpace(s.Address + " " + s.settings()) }

// section is a part of a configuration. If it names a backend, it ends within that backend, and the servers follow.
type section struct {
	text    string
	backend string
	servers []Server
}

// render returns a configuration, whose ID ignores the servers of instances.
func render(sections []section) (string, Routing) {
	var settings, all strings.Builder
	routing := Routing{Servers: map[string][]Server{}}
	for _, s := range sections {
		settings.WriteString(s.text)
		all.WriteString(s.text)
		for _, server := range s.servers {
			fmt.Fprintf(&all, "    server %s %s\n", server.Name, server.words())
		}
		if s.backend != "" {
			routing.Servers[s.backend] = s.servers
		}
	}
	routing.Config = idFor(settings.String())
	return describe(all.String(), routing.Config), routing
}
