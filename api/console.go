package api

import (
	"encoding/json"
	"slices"
)

// ConsolePort is where the controllers serve the console to the workers' proxies.
const ConsolePort = 9455

// SettingConsoleHost is the key of the spec that makes the console a host of the stack.
const SettingConsoleHost = "devctl:console.host"

// ConsoleRow is the name of the KindStatus whose text is the URL of this host.
const ConsoleRow = "console"

// ConsoleHost returns the host of the console, or "". A stack that recovers has none yet, because its certificate is still in the backup.
func (d Deployment) ConsoleHost() (host string) {
	if text := d.Settings[SettingConsoleHost]; text != nil && d.Backups.Recovering == "" {
		_ = json.Unmarshal(text, &host) // the controllers have checked its type
	}
	return host
}

// Hosts returns the hosts of the services and of the console, sorted, each once.
func (d Deployment) Hosts() []string {
	hosts, console := Hosts(d.Services), d.ConsoleHost()
	if at, found := slices.BinarySearch(hosts, console); console != "" && !found {
		return slices.Insert(hosts, at, console)
	}
	return hosts
}

// ConsoleURL returns where the stack serves the console, or "".
func (s Status) ConsoleURL() string {
	if at := slices.IndexFunc(s.Kinds, func(k KindStatus) bool { return k.Name == ConsoleRow }); at >= 0 {
		return s.Kinds[at].Text
	}
	return ""
}

// URLs returns those of all sites of the stack.
func (s Status) URLs() (out []string) {
	for _, service := range s.Services {
		out = slices.Concat(out, service.URLs, service.Redirects)
	}
	if console := s.ConsoleURL(); console != "" {
		out = append(out, console)
	}
	return out
}
