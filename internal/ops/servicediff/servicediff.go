// Package servicediff describes a service in the words of a Compose file, and compares two versions of it.
package servicediff

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/stacks"
)

// Description is a service in the words of a Compose file: its values by their keys. Secrets are placeholders.
type Description map[string]string

// composeKeys are the names of the fields of an api.Service in a Compose file, if they differ.
var composeKeys = map[string]string{
	"workingDir": "working_dir", "readOnly": "read_only", "capAdd": "cap_add", "capDrop": "cap_drop",
	"stopSignal": "stop_signal", "process.texts": "environment", "process.noNewPrivileges": "no-new-privileges",
	"process.unconfined": "unconfined", "process.sysctls": "sysctls", "process.groups": "group_add",
	"process.pids": "pids_limit", "process.terminal": "tty", "process.openStdin": "stdin_open",
	"network.joins": "networks", "network.hostname": "hostname", "network.links": "links", "network.hosts": "extra_hosts",
	"network.search": "dns_search", "network.options": "dns_opt", "trigger.schedule": "schedule",
	"trigger.watches": "watch", "trigger.timeout": "timeout", "trigger.attempts": "max_attempts", "trigger.alarm": "alarm",
	"startFirst": "start-first", "patience": "update_config.monitor", "stopGrace": "stop_grace_period",
	"autoscale.downAfter": "autoscale.down_after", "health": "healthcheck", "healthcheck.command": "healthcheck.test",
	"healthcheck.startPeriod": "healthcheck.start_period", "memory": "mem_limit", "shmSize": "shm_size",
	"healthcheck.startInterval": "healthcheck.start_interval",
	"instances":                 "replicas", "copies.image": "mounted files", "copies.mounts": "mounts",
	serverKey + "Engine": serverKey + ".engine", serverKey + "Settings": serverKey + ".settings",
	"trigger.timeZone": "schedule.TZ", "trigger.seed": "seed",
	"front.errorPage": errorPageKey, "front.logRequests": "log_requests", "claims.shares": "shares",
	"front.sticky": "sticky", "expanded": "variables from its databases",
}

const errorPageKey = "error_page"

// Describe returns everything that defines a service. It starts from the service's JSON, so it cannot miss a new field.
func Describe(s api.Service) Description {
	s = s.WithoutOrigin()
	s.Archive, s.Copies.Archive, s.Control = "", "", api.Control{} // no Compose file has them
	s.Claims.Secrets = nil
	rest := s
	rest.Sites, rest.Ports, rest.UDP, rest.Volumes, rest.Folders = nil, nil, nil, nil, nil
	rest.Files, rest.DependsOn = nil, nil
	text, _ := json.Marshal(rest) // it is plain data
	d := Description{}
	d.add("", text)
	delete(d, "name")
	if s.Global || s.Trigger != nil || s.Autoscale != nil {
		delete(d, "replicas")
	}
	d["image"] = strings.TrimPrefix(s.Image, images.ServicesRepository)
	d.addUnits(s)
	d.addEntrances(s)
	d.addMounts(s)
	for _, on := range s.DependsOn {
		d["depends_on."+on.Service] = Condition(on)
	}
	return d
}

// Condition returns what depends_on calls a dependency.
func Condition(on api.Dependency) string {
	switch {
	case on.Healthy:
		return "service_healthy"
	case on.Ended:
		return "service_completed_successfully"
	}
	return "service_started"
}

// add adds the leaves of a JSON value.
func (d Description) add(key string, value json.RawMessage) {
	key = cmp.Or(composeKeys[key], key)
	var fields map[string]json.RawMessage
	var list []string
	var text string
	switch {
	case json.Unmarshal(value, &fields) == nil && len(fields) > 0:
		for name, field := range fields {
			d.add(strings.TrimPrefix(key+"."+name, "."), field)
		}
	case json.Unmarshal(value, &list) == nil:
		for i, item := range list {
			if item == "" || strings.ContainsAny(item, `,"`) {
				list[i] = strconv.Quote(item)
			}
		}
		d[key] = "[" + strings.Join(list, ", ") + "]"
	case json.Unmarshal(value, &text) == nil:
		d[key] = cmp.Or(text, `""`)
	default:
		d[key] = string(bytes.TrimSpace(value))
	}
}

// addUnits rewrites times and sizes, which are plain numbers in JSON.
func (d Description) addUnits(s api.Service) {
	for _, key := range []string{"stop_grace_period", "update_config.monitor", "timeout", "autoscale.down_after"} {
		if d[key] != "" {
			d[key] += "s"
		}
	}
	for key, size := range map[string]int64{"mem_limit": s.Memory, "shm_size": s.ShmSize} {
		if size > 0 && size%1024 == 0 {
			d[key] = stacks.Size(size).String()
		}
	}
	if h := s.Health; h != nil {
		d["healthcheck.interval"], d["healthcheck.timeout"] = h.Interval.String(), h.Timeout.String()
		d["healthcheck.start_period"] = h.StartPeriod.String()
		if h.StartInterval != 0 {
			d["healthcheck.start_interval"] = h.StartInterval.String()
		}
	}
	if s.Check != nil {
		d["check.interval"] = s.Check.Interval.String()
	}
}

// addEntrances adds how clients reach the service.
func (d Description) addEntrances(s api.Service) {
	for _, site := range s.Sites {
		if site.Redirects() {
			d.extend("redirect", fmt.Sprintf("%s (to %s)", site, site.Redirect))
		} else {
			d.extend("host", site.String()+suffix(site.Port > 0, fmt.Sprintf(" (port %d)", site.Port)))
		}
		if site.Certificate != "" {
			d["host_certificate."+site.Host] = site.Certificate
		}
	}
	for i, p := range slices.Concat(s.Ports, s.UDP) {
		port := strconv.Itoa(p.Target) + suffix(i >= len(s.Ports), "/udp") + suffix(p.HTTP, "/http") + suffix(p.HTTP2, "2")
		if p.Published > 0 {
			d.extend("ports", fmt.Sprint(p.Published, ":", port))
		} else {
			d.extend("expose", port)
		}
	}
	if s.Auth != nil {
		d["auth"] = "true"
	}
}

func (d Description) addMounts(s api.Service) {
	for i, v := range slices.Concat(s.Volumes, s.Folders) {
		options := suffix(v.ReadOnly, ":ro") + suffix(v.NoCopy, ":nocopy") + suffix(v.Part > 0, " (with your files)") +
			suffix(v.PerInstance, " (for each instance)") + suffix(i >= len(s.Volumes), " (replicated)")
		d.extend("volumes", v.Name+":"+v.Target+options)
	}
	for _, f := range s.Files {
		d["file "+f.Path] = cmp.Or(f.Content, `""`)
		if f.Mode != 0o444 || f.UID != 0 || f.GID != 0 {
			d["mode of "+f.Path] = fmt.Sprintf("%#o %d:%d", f.Mode, f.UID, f.GID)
		}
	}
}

// extend adds an item to a list.
func (d Description) extend(key, item string) { d[key] = strings.TrimSpace(d[key] + " " + item) }

func suffix(set bool, text string) string {
	if set {
		return text
	}
	return ""
}

// MainKeys say the most about a service.
var MainKeys = []string{"image", "replicas", "schedule", "host", "ports", "auth", "postgres", serverKey, "volumes"}

// Differences returns the keys whose values differ in another description: first the MainKeys, then the others by name.
func (d Description) Differences(other Description) []string {
	rest := slices.DeleteFunc(lists.Keys(d, other), func(key string) bool { return slices.Contains(MainKeys, key) })
	return slices.DeleteFunc(slices.Concat(MainKeys, rest), func(key string) bool { return d[key] == other[key] })
}

// Opaque reports whether a value is of no use in a summary: it is a secret, or stands for the content of files.
func (d Description) Opaque(key string) bool {
	value := d[key]
	files := strings.HasPrefix(key, "file ") || strings.HasPrefix(key, "mount") || key == errorPageKey
	return value != "" && (files || strings.Contains(value, "${secret:") || strings.ContainsAny(value, "\r\n"))
}
