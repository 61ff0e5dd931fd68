package containers

import (
	"fmt"
	"maps"
	"math"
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
	ServiceName  = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,38}[a-z0-9])?$`)  // also a host name
	HostName     = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{0,252}$`) // of its other names
	VariableName = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_.-]*$`)
	VolumeName   = regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9_.-]{0,254}$`) // as podman accepts it, and a file name
	// SecretName matches the secrets of services, but not those that the controllers create.
	SecretName = regexp.MustCompile(`^` + api.InstancePrefix + `[a-z][A-Za-z0-9._-]*$`)

	imageName = regexp.MustCompile(`^[a-z0-9][a-z0-9._/-]*:[a-z0-9][a-z0-9._-]*$`)
	ownImage  = regexp.MustCompile(`(^|/)devctl/`) // of devctl; podman adds localhost to a name without a host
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
	open, openUDP := api.PublishedPorts(d.Services)

	review := operatorReview{current: d}
	for n, s := range services {
		if !ServiceName.MatchString(s.Name) || s.Name == "localhost" || n > 0 && services[n-1].Name >= s.Name {
			review.refuse(s, "has an invalid name, or is not in the order of the names")
		}
		review.checkContent(s)
		review.checkRights(s)
		review.checkPublished(s, s.Ports, "", taken, open)
		review.checkPublished(s, s.UDP, "/udp", takenUDP, openUDP)
		review.checkFirewall(s)
		review.nodePorts += nodePortsOf(s)
	}

	if review.nodePorts > maxInstances {
		const text = "the instances need %d ports of the nodes, must be at most %d"
		return append(review.refusals, fmt.Sprintf(text, review.nodePorts, maxInstances))
	}
	return review.refusals
}

// operatorReview collects what Refusals finds.
type operatorReview struct {
	current   api.Deployment
	refusals  []string
	nodePorts int // how many of the ports for instances are needed
}

func (r *operatorReview) refuse(s api.Service, format string, args ...any) {
	r.refusals = append(r.refusals, fmt.Sprintf("service %q ", s.Name)+fmt.Sprintf(format, args...))
}

// checkContent refuses archives and values that the nodes must not get.
func (r *operatorReview) checkContent(s api.Service) {
	sameArchive := func(now api.Service) bool { return now.Archive == s.Archive && now.Image == s.Image }
	if s.Archive != "" && !slices.ContainsFunc(r.current.Services, sameArchive) {
		r.refuse(s, "has another archive than its image")
	}
	if !safeCopies(s, r.current.Services) {
		r.refuse(s, "has invalid copies of files")
	}
	for _, problem := range unsafe(s) {
		r.refuse(s, "has an invalid %s", problem)
	}
}

// checkRights refuses rights that an admin has not given to the service before.
func (r *operatorReview) checkRights(s api.Service) {
	old := r.current.Service(s.Name)
	for _, v := range s.Stored() {
		// A server runs the commands in its files with all rights.
		if api.IsCopyVolume(v.Name) && (old == nil || !scheduler.Mounts(old.Volumes, v.Name)) {
			r.refuse(s, "mounts the volume %s, which is named like that of a Redis server: an admin must deploy this", v.Name)
		}
	}

	for _, problem := range processRefusals(s.Process, old) {
		r.refuse(s, "%s", problem)
	}

	for _, name := range s.CapAdd {
		granted := old != nil && slices.Contains(old.CapAdd, name)
		if !granted && !slices.Contains(harmless, Capability(name)) {
			r.refuse(s, "needs the capability %s, with which a program may control its worker: an admin must deploy this", name)
		}
	}
}

// checkPublished refuses the ports of one protocol that are taken, or closed in the firewall.
func (r *operatorReview) checkPublished(s api.Service, wanted []api.ServicePort, suffix string, taken map[int]string, open []int) {
	d := r.current
	for _, p := range wanted {
		switch {
		case p.Published == 0:
		case taken[p.Published] != "":
			r.refuse(s, "publishes port %d%s, as %s does", p.Published, suffix, taken[p.Published])
		case d.Facts().Firewall && !slices.Contains(open, p.Published) && d.Apps.Of(s.Name) == "": // see needsOfApp
			r.refuse(s, "publishes the new port %d%s: an admin must run `devctl up`, which opens it in the firewall", p.Published, suffix)
		case p.Published >= api.FirstInstancePort && p.Published <= api.LastInstancePort:
			r.nodePorts++ // no instance can have it
		}
	}
}

// checkFirewall refuses the stack's first host and its first UDP port. With apps, the firewall is ready for both.
func (r *operatorReview) checkFirewall(s api.Service) {
	d := r.current
	if !d.Facts().Firewall || len(d.Apps.Names) > 0 {
		return
	}

	hasUDP := func(one api.Service) bool { return len(one.UDP) > 0 }
	if hasUDP(s) && !slices.ContainsFunc(d.Services, hasUDP) {
		r.refuse(s, "has the stack's first UDP port: an admin must run `devctl up`, which allows UDP in the firewall")
	}
	if len(s.Sites) > 0 && len(d.Hosts()) == 0 {
		r.refuse(s, "has the stack's first host: an admin must run `devctl up`, which opens its ports in the firewall")
	}
}

// nodePortsOf returns how many ports of the nodes the instances of a service need at most.
func nodePortsOf(s api.Service) int {
	instances := min(max(s.MaxInstances(), 0), maxInstances)
	ports := max(1, len(s.Ports)+len(s.UDP))
	return instances * ports * (1 + kind.Bit(scheduler.ChecksFirst(s)))
}

// FolderName reports whether a volume of this name can be replicated.
func FolderName(name string) bool {
	return len(name) <= api.MaxFolderName && !api.IsCopyVolume(name) && !api.IsPostgres(name) && !api.Volume{Name: name}.IsFile()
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
	bad := map[string]bool{
		"image":       !imageName.MatchString(s.Image) || ownImage.MatchString(s.Image),
		"instances":   s.Instances < 0 || s.Instances > maxInstances || s.Trigger != nil && s.Instances > 0,
		"host name":   unsafeNetwork(s.Network),
		"reference":   unsafeReferences(s),
		"alias":       slices.ContainsFunc(s.Aliases, func(name string) bool { return !HostName.MatchString(name) }),
		"certificate": s.Certificate != api.EndpointCertificate && !ownSecrets(s.Certificate),
	}

	ports := slices.Concat(s.Ports, s.UDP)
	bad["port"] = s.Trigger != nil && len(ports) > 0 || slices.ContainsFunc(ports, func(p api.ServicePort) bool {
		return p.Target < 1 || p.Target > math.MaxUint16 || p.Published < 0 || p.Published > math.MaxUint16
	})
	bad["name server"] = slices.ContainsFunc(s.DNS, func(a netip.Addr) bool {
		return !a.Is4() // the zone of an IPv6 address is any text
	})
	bad["range of addresses"] = slices.ContainsFunc(s.Egress, func(cidr string) bool {
		p, err := netip.ParsePrefix(cidr)
		return err != nil || !p.Addr().Is4() || p.Masked().String() != cidr
	})

	bad["volume"] = slices.ContainsFunc(s.Stored(), func(v api.Volume) bool {
		return !VolumeName.MatchString(v.Name) || !inFile.MatchString(v.Target)
	})
	bad["replicated folder"] = slices.ContainsFunc(s.Folders, func(v api.Volume) bool {
		return s.Global || v.PerInstance || v.Part != 0 || !FolderName(v.Name)
	})
	bad["file"] = slices.ContainsFunc(s.Files, func(f api.File) bool {
		return !inFile.MatchString(f.Path) || !ownSecrets(f.Content)
	})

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
