package units

import (
	"slices"
	"strings"

	"devctl/api"
)

const (
	// SnippetsName is the unit that is active once the units of a team's Butane snippets have started and stayed up.
	// A machine only has it if its snippets name units.
	SnippetsName = "devctl-snippets.service"
	// SnippetUnitsFile lists these units, one per line.
	SnippetUnitsFile = "/etc/devctl/snippet-units"
)

// Snippets returns the unit SnippetsName. It starts last, so that it cannot hold up a unit that it waits for.
func Snippets() Unit {
	s := Service{
		Description:   "Check the units of the Butane snippets",
		Documentation: "https://coreos.github.io/butane/",
		After:         []string{"multi-user.target"},
		Start:         Command{api.Daemon, "check-snippets"},
	}
	s.runOnce()
	return s.Unit(SnippetsName)
}

// MaskedOnCoreOS are the units of Fedora CoreOS that must not run. Docker would start at the first use of its socket,
// although nodes use podman, and would change the firewall's rules. systemd-oomd would kill units that are within their
// limits.
var MaskedOnCoreOS = []string{"docker.service", "docker.socket", "systemd-oomd.service", "systemd-oomd.socket"}

// IsOwn reports whether a unit comes with a machine, or runs a service. The kinds of services deploy a few more.
func IsOwn(unit string) bool {
	return strings.HasPrefix(unit, "devctl-") || api.IsInstance(unit) || unit == EtcdName || unit == "app.slice"
}

// ownPaths are devctl's files and directories whose names do not say so.
var ownPaths = []string{
	"/etc/containers/containers.conf", "/etc/containers/storage.conf", "/var/lib/containers",
	"/etc/machine-id", "/etc/systemd/zram-generator.conf", "/etc/systemd/system-preset/20-ignition.preset",
}

// IsOwnPath reports whether a clean, absolute path is reserved for devctl.
func IsOwnPath(file string) bool {
	contains := func(own string) bool { return strings.HasPrefix(file+"/", own+"/") }
	return strings.Contains(file, "devctl") || slices.ContainsFunc(ownPaths, contains) ||
		slices.ContainsFunc(NamedBy(file), IsOwn)
}

// NamedBy returns the units that a path below Dir may belong to, as their text, a drop-in or a link.
func NamedBy(file string) (names []string) {
	if rest, found := strings.CutPrefix(file, Dir+"/"); found {
		for name := range strings.SplitSeq(rest, "/") {
			names = append(names, strings.TrimSuffix(name, ".d"))
		}
	}
	return names
}

// IsTemplate reports whether a unit only serves as the text of its instances, such as getty@.service.
func IsTemplate(unit string) bool { return strings.Contains(unit, "@.") }
