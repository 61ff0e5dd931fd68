package agent

import (
	"os"
	"regexp"
)

var coreOSRelease = regexp.MustCompile(`\b[0-9]{2}\.[0-9]{8}\.[0-9]+\.[0-9]+\b`)

// systemRelease returns the release of Fedora CoreOS that runs, or else the one that the spec has named. It is empty on
// local nodes.
func systemRelease() string {
	for _, file := range []string{"/etc/os-release", "/etc/devctl/machine"} {
		text, _ := os.ReadFile(file) // it may be missing
		if release := coreOSRelease.Find(text); release != nil {
			return string(release)
		}
	}
	return ""
}
