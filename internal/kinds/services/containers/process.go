package containers

import (
	"fmt"
	"regexp"
	"slices"

	"devctl/api"
)

// What a service may set for its program. podman would split values at a comma.
var (
	// Sysctl matches NAME=VALUE for the kernel's settings of which each container has its own.
	Sysctl = regexp.MustCompile(`^(?:(?:net|fs\.mqueue)(?:\.[\w-]+)+|kernel\.(?:msgmax|msgmnb|msgmni|sem|shmall|shmmax|shmmni|shm_rmid_forced))=[\w \t:.-]+$`)
	// Group matches the name or the number of a group.
	Group = regexp.MustCompile(`^\w[\w.-]*$`)
)

// processRefusals returns why an operator may not give a service these settings. old may be nil.
func processRefusals(p api.Process, old *api.Service) (out []string) {
	for _, profile := range p.Unconfined {
		if old == nil || !slices.Contains(old.Process.Unconfined, profile) {
			out = append(out, fmt.Sprintf("turns off %q, which protects its worker: an admin must deploy this", profile))
		}
	}
	for name, value := range p.Sysctls {
		if !Sysctl.MatchString(name + "=" + value) {
			out = append(out, "has an invalid sysctl")
		}
	}
	for name, value := range p.Texts {
		if !VariableName.MatchString(name) || !ownSecrets(value) {
			out = append(out, "has an invalid variable")
		}
	}
	if slices.ContainsFunc(p.Groups, func(name string) bool { return !Group.MatchString(name) }) {
		out = append(out, "has an invalid group")
	}
	return slices.Compact(out)
}
