package api

import (
	"slices"
	"strings"

	"devctl/internal/base/lists"
)

// AppHeader names the app that a request is about. Without it, a request is about the services of the stack's owner.
const AppHeader = "Devctl-App"

// Apps are the projects that deploy their services from their own repositories.
type Apps struct {
	// Names are those of the apps. A service belongs to one if its name starts with the app's and a hyphen.
	Names []string `json:"names,omitempty"`
	// Ports are open for them in the firewall. Hosts have records in the cloud's zone.
	Ports []PortRange `json:"ports,omitempty"`
	Hosts []string    `json:"hosts,omitempty"`
	// Spec is the stack's spec, without secrets. An app's devctl reads its Compose files with it.
	Spec string `json:"spec,omitempty"`
}

// Of returns the app to which a service belongs, or "" if it is one of the stack's owner.
func (a Apps) Of(service string) string {
	name, _ := lists.Find(a.Names, func(name string) bool { return strings.HasPrefix(service, name+"-") })
	return name
}

// Only returns the services of an app, or for "" those of the owner.
func (a Apps) Only(app string, services []Service) []Service {
	return lists.Filter(services, func(s Service) bool { return a.Of(s.Name) == app })
}

// Merge returns the wanted services of an app with the current ones of all others, sorted by name.
func (a Apps) Merge(app string, wanted, current []Service) []Service {
	if len(a.Names) == 0 {
		return wanted
	}
	others := lists.Filter(current, func(s Service) bool { return a.Of(s.Name) != app })
	return slices.SortedFunc(slices.Values(append(others, a.Only(app, wanted)...)), func(a, b Service) int {
		return strings.Compare(a.Name, b.Name)
	})
}

// Opens reports whether the firewall has a port for the apps.
func (a Apps) Opens(port int, udp bool) bool {
	return slices.ContainsFunc(a.Ports, PortRange{First: port, Last: port, UDP: udp}.Overlaps)
}

// Claims keep two apps from using the same thing by mistake. No instance depends on them.
type Claims struct {
	// Secrets are the names of the service's generated secrets. They are only set on a stack with apps.
	Secrets []string `json:"secrets,omitempty"`
	// Shares names what the service uses together with another app: hosts, databases, volumes and secrets.
	Shares []string `json:"shares,omitempty"`
}

// Within returns the status with only the services of an environment. For "", these are the ones of the app that has asked.
func (st Status) Within(environment string) Status {
	st.Services = lists.Filter(st.Services, func(s ServiceStatus) bool {
		return s.Environment == environment && (environment != "" || s.App == st.App)
	})
	return st
}
