package containers

import (
	"fmt"
	"maps"
	"net/netip"
	"regexp"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
)

// What services may be called, and what is in them. These texts become parts of units and configurations.
var (
	ServiceName  = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$`) // also a host name
	HostName     = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]*$`)      // of its other names
	VariableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)
	VolumeName   = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]*$`) // as podman and Compose accept it
	// SecretName matches the secrets of services, but not those that the controllers create.
	SecretName = regexp.MustCompile(`^` + api.InstancePrefix + `[a-z][A-Za-z0-9._-]*$`)

	imageName = regexp.MustCompile(`^[a-z0-9][a-z0-9._/-]*:[a-z0-9][a-z0-9._-]*$`)
	ownImage  = regexp.MustCompile(`(^|/)devctl/`) // of devctl; podman adds localhost to a name without a host
	ofServer  = regexp.MustCompile(`^` + api.CopyVolumes + `$`)
	inFile    = regexp.MustCompile(`^/[^:\x00]*$`) // a path in a container
	secretIn  = regexp.MustCompile(`\$\{secret[^:}]*:([^}]*)`)
)

// harmless are the capabilities that podman gives to every container.
var harmless = []string{
	"CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "NET_BIND_SERVICE", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT",
}

// Refusals returns why an operator may not run these services instead of those in d, one sentence each. A client can send
// anything. So Refusals checks all that could give a service rights on its node, show it the secrets of others, or stop a
// controller. Only internal/ops/compose checks what harms nothing but the services themselves. taken are the kinds' ports.
func Refusals(d api.Deployment, services []api.Service, taken, takenUDP map[int]string) []string {
	var out []string
	open, openUDP := api.PublishedPorts(d.Services)
	ports := 0
	has := map[string][]string{} // capabilities, by service
	for _, s := range d.Services {
		has[s.Name] = s.CapAdd
	}
	for n, s := range services {
		no := func(format string, args ...any) {
			out = append(out, fmt.Sprintf("service %q ", s.Name)+fmt.Sprintf(format, args...))
		}
		if !ServiceName.MatchString(s.Name) || s.Name == "localhost" || n > 0 && services[n-1].Name >= s.Name {
			no("has an invalid name, or is not in the order of the names")
		}
		if s.Archive != "" && !slices.ContainsFunc(d.Services, func(now api.Service) bool { return now.Archive == s.Archive && now.Image == s.Image }) {
			no("has another archive than its image")
		}
		if !safeCopies(s, d.Services) {
			no("has invalid copies of files")
		}
		for _, problem := range unsafe(s) {
			no("has an invalid %s", problem)
		}
		for _, v := range s.Stored() {
			// A server runs the commands in its files with all rights.
			if old := d.Service(s.Name); ofServer.MatchString(v.Name) && (old == nil || !scheduler.Mounts(old.Volumes, v.Name)) {
				no("mounts the volume %s, which is named like that of a Redis server: an admin must deploy this", v.Name)
			}
		}
		for _, problem := range processRefusals(s.Process, d.Service(s.Name)) {
			no("%s", problem)
		}
		for _, name := range s.CapAdd {
			if !slices.Contains(has[s.Name], name) && !slices.Contains(harmless, Capability(name)) {
				no("needs the capability %s, with which a program may control its worker: an admin must deploy this", name)
			}
		}
		check := func(wanted []api.ServicePort, suffix string, taken map[int]string, open []int) {
			for _, p := range wanted {
				switch {
				case p.Published == 0:
				case taken[p.Published] != "":
					no("publishes port %d%s, as %s does", p.Published, suffix, taken[p.Published])
				case d.Facts().Firewall && !slices.Contains(open, p.Published) && d.Apps.Of(s.Name) == "": // see needsOfApp
					no("publishes the new port %d%s: an admin must run `devctl up`, which opens it in the firewall", p.Published, suffix)
				case p.Published >= api.FirstInstancePort && p.Published <= api.LastInstancePort:
					ports++ // no instance can have it
				}
			}
		}
		check(s.Ports, "", taken, open)
		check(s.UDP, "/udp", takenUDP, openUDP)
		closed := d.Facts().Firewall && len(d.Apps.Names) == 0 // with apps, the firewall is ready for hosts and for UDP
		if closed && len(s.UDP) > 0 && !slices.ContainsFunc(d.Services, func(now api.Service) bool { return len(now.UDP) > 0 }) {
			no("has the stack's first UDP port: an admin must run `devctl up`, which allows UDP in the firewall")
		}
		if closed && len(s.Sites) > 0 && len(d.Hosts()) == 0 {
			no("has the stack's first host: an admin must run `devctl up`, which opens its ports in the firewall")
		}
		ports += min(max(s.MaxInstances(), 0), maxInstances) * max(1, len(s.Ports)+len(s.UDP)) * (1 + kind.Bit(scheduler.ChecksFirst(s)))
	}
	if ports > maxInstances {
		out = append(out, fmt.Sprintf("the instances need %d ports of the nodes, must be at most %d", ports, maxInstances))
	}
	return out
}

// FolderName reports whether a volume of this name can be replicated.
func FolderName(name string) bool {
	return len(name) <= api.MaxFolderName && !ofServer.MatchString(name) && !api.IsPostgres(name) && !api.Volume{Name: name}.IsFile()
}

// Capability returns the short name of a capability of Linux.
func Capability(name string) string { return strings.TrimPrefix(strings.ToUpper(name), "CAP_") }

// Scalable reports whether instances of a service can come and go with the load.
func Scalable(s api.Service) bool {
	return s.Trigger == nil && len(s.Stored()) == 0 && !s.Global && !s.Singleton
}

// maxInstances is how many instances a stack has ports for.
const maxInstances = api.LastInstancePort - api.FirstInstancePort + 1

// unsafe returns the keys of a service whose values the nodes and the controllers must not get.
func unsafe(s api.Service) []string {
	const port = 1<<16 - 1
	bad := map[string]bool{
		"image":     !imageName.MatchString(s.Image) || ownImage.MatchString(s.Image),
		"instances": s.Instances < 0 || s.Instances > maxInstances || s.Trigger != nil && s.Instances > 0,
		"host name": unsafeNetwork(s.Network),
		"reference": unsafeReferences(s),
		"alias":     slices.ContainsFunc(s.Aliases, func(name string) bool { return !HostName.MatchString(name) }),
		"port": s.Trigger != nil && len(s.Ports)+len(s.UDP) > 0 || slices.ContainsFunc(slices.Concat(s.Ports, s.UDP), func(p api.ServicePort) bool {
			return p.Target < 1 || p.Target > port || p.Published < 0 || p.Published > port
		}),
		"volume": slices.ContainsFunc(s.Stored(), func(v api.Volume) bool {
			return !VolumeName.MatchString(v.Name) || !inFile.MatchString(v.Target)
		}),
		"replicated folder": slices.ContainsFunc(s.Folders, func(v api.Volume) bool { return s.Global || v.PerInstance || v.Part != 0 || !FolderName(v.Name) }),
		"name server":       slices.ContainsFunc(s.DNS, func(a netip.Addr) bool { return !a.Is4() }), // the zone of an IPv6 address is any text
		"file":              slices.ContainsFunc(s.Files, func(f api.File) bool { return !inFile.MatchString(f.Path) || !ownSecrets(f.Content) }),
		"certificate":       s.Certificate != api.EndpointCertificate && !ownSecrets(s.Certificate),
		"range of addresses": slices.ContainsFunc(s.Egress, func(cidr string) bool {
			p, err := netip.ParsePrefix(cidr)
			return err != nil || !p.Addr().Is4() || p.Masked().String() != cidr
		}),
	}
	for name, value := range s.Environment {
		bad["variable"] = bad["variable"] || !VariableName.MatchString(name) || strings.ContainsAny(value, "\r\n") || !ownSecrets(value)
	}
	if a := s.Autoscale; a != nil {
		bad["autoscale"] = !a.Valid() || a.Max > maxInstances || a.Min != s.Instances || !Scalable(s)
	}
	if h := s.Health; h != nil {
		bad["health check"] = h.Interval < time.Second || h.Timeout < time.Second || h.Retries < 1
	}
	if c := s.Check; c != nil { // the agent fetches the URL, and reaches more than the service does
		listens := slices.ContainsFunc(s.Ports, func(p api.ServicePort) bool { return p.Target == c.Port })
		ownHost := c.Host == "" || slices.ContainsFunc(s.Sites, func(site api.Site) bool { return site.Host == c.Host })
		bad["check"] = !listens || !ownHost || !strings.HasPrefix(c.Path, "/") || c.Interval < time.Second || c.Tolerance < 1
	}
	if t := s.Trigger; t != nil {
		_, err := ParseSchedule(t.Schedule, t.TimeZone)
		bad["trigger"] = t.Schedule != "" && err != nil || t.Timeout < 1 || t.Attempts < 1
	}
	maps.DeleteFunc(bad, func(_ string, is bool) bool { return !is })
	return slices.Sorted(maps.Keys(bad))
}

// HostsOwner takes the place of a service in the names of the secrets with the certificates of hosts. Only the proxies
// get those. No service has a dot in its name.
const HostsOwner = "hosts.tls"

// ownSecrets reports whether a text only contains placeholders for secrets of services. Workers could also fill in others.
func ownSecrets(text string) bool {
	for _, found := range secretIn.FindAllStringSubmatch(text, -1) {
		if !SecretName.MatchString(found[1]) || strings.HasPrefix(found[1], api.InstancePrefix+HostsOwner) {
			return false
		}
	}
	return true
}
