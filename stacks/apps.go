package stacks

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/api"
	"devctl/internal/base/yamledit"
)

// The keys for apps from other repositories.
const (
	AppsKey     = "devctl:apps"
	appPortsKey = "devctl:appPorts"
	appHostsKey = "devctl:appHosts"
)

const (
	// patternApp leaves room for the number of a pull request in the name of an environment.
	patternApp = `^[a-z]([a-z0-9-]{0,10}[a-z0-9])?$`
	wantApp    = "up to 12 lower-case letters, digits and hyphens"
	maxApps    = 50
)

var appKeys = []key{
	{path: AppsKey, example: []string{"wiki"}, pattern: patternApp,
		doc:   "Apps that deploy themselves from other repositories, with `devctl deploy --app NAME`. Removing one stops it, and keeps its data.",
		want:  "a list of names with " + wantApp + ", for example [wiki]",
		field: func(s *Spec) any { return &s.Apps }},
	{path: appPortsKey, example: []string{"2222"}, check: checkAppPorts,
		doc:   "Ports that the firewall opens for these apps. Their hostnames need none.",
		want:  wantAppPorts,
		field: func(s *Spec) any { return &s.AppPorts }},
	{path: appHostsKey, example: []string{"wiki.example.com"}, pattern: `^(\*\.)?[a-z0-9-]+(\.[a-z0-9-]+)+$`,
		doc:   "Hostnames of these apps, on a cloud with a hosted zone. They get DNS records.",
		want:  "a list of lower-case DNS names, for example [wiki.example.com]",
		field: func(s *Spec) any { return &s.AppHosts }},
}

const wantAppPorts = `a list of ports in quotes, for example ["2222", "514/udp", "9000-9100"]`

func checkAppPorts(text string) string {
	if _, valid := parsePorts(text); !valid {
		return "must be " + wantAppPorts
	}
	return ""
}

// validateApps refuses names that leave open to which app a service belongs.
func (l *loader) validateApps() {
	s := l.spec
	for _, path := range []string{appPortsKey, appHostsKey} {
		if s.source.has(path) && !s.source.has(AppsKey) {
			l.invalid(path, "given", "only works with %s", AppsKey)
		}
	}

	if !l.sound(AppsKey) {
		return
	}
	if len(s.Apps) > maxApps {
		l.invalid(AppsKey, len(s.Apps), "must have at most %d names", maxApps)
		return
	}

	for i, app := range s.Apps {
		path := fmt.Sprintf("%s[%d]", AppsKey, i)
		overlaps := func(other string) bool {
			return strings.HasPrefix(app+"-", other+"-") || strings.HasPrefix(other, app+"-")
		}
		if at := slices.IndexFunc(s.Apps[:i], overlaps); at >= 0 {
			l.invalid(path, app, "must neither be nor start like the app %s", s.Apps[at])
		}
		if slices.ContainsFunc(s.Services, func(item string) bool { return strings.HasPrefix(item, app+"=") }) {
			l.invalid(path, app, "must not also be a project in devctl:services: remove it there to move it out with its data")
		}
	}
}

// AppList returns the apps as a deployment has them.
func (s *Spec) AppList() api.Apps {
	if len(s.Apps) == 0 {
		return api.Apps{}
	}
	apps := api.Apps{Names: s.Apps, Hosts: s.AppHosts, Spec: s.forApps}
	for _, text := range s.AppPorts {
		ports, _ := parsePorts(text) // Parse has checked it
		apps.Ports = append(apps.Ports, ports)
	}
	return apps
}

// Deploys reports whether a service belongs to the spec's app, or without one to the stack's owner.
func (s *Spec) Deploys(service string) bool { return api.Apps{Names: s.Apps}.Of(service) == s.App }

// withAppPorts adds the ports of the apps to the published ones of a protocol.
func (s *Spec) withAppPorts(published []int, udp bool) []int {
	published = slices.Clone(published)
	for _, ports := range s.AppList().Ports {
		for port := ports.First; ports.UDP == udp && port <= ports.Last; port++ {
			published = append(published, port)
		}
	}
	slices.Sort(published)
	return slices.Compact(published)
}

// textForApps returns a valid spec without its comments, and without keys that are not devctl's. These may be secrets.
func textForApps(data []byte, known map[string]key) string {
	var file struct {
		Config map[string]yaml.Node `yaml:"config"`
	}
	_ = yaml.Unmarshal(data, &file) // it is valid
	maps.DeleteFunc(file.Config, func(name string, _ yaml.Node) bool { return known[name].path == "" })
	delete(file.Config, butaneKey) // an app has neither the files nor a use for them

	config := &yaml.Node{Kind: yaml.MappingNode}
	for _, name := range slices.Sorted(maps.Keys(file.Config)) {
		*yamledit.Entry(config, name) = *bare(new(file.Config[name]))
	}
	root := &yaml.Node{Kind: yaml.MappingNode}
	*yamledit.Entry(root, "config") = *config
	return string(yamledit.Encode(root))
}

// bare returns a copy of a value without comments and aliases.
func bare(n *yaml.Node) *yaml.Node {
	n = resolve(n)
	out := &yaml.Node{Kind: n.Kind, Tag: n.Tag, Value: n.Value}
	for _, child := range n.Content {
		out.Content = append(out.Content, bare(child))
	}
	return out
}
