package stacks

import (
	"cmp"
	"fmt"
	"runtime"

	"devctl/api"
	"devctl/internal/base/arch"
)

// ArchitectureKey names the processors of your own servers, or of the machines on AWS.
const ArchitectureKey = "devctl:architecture"

var architectureKey = key{path: ArchitectureKey, example: arch.ARM64, enum: arch.All(),
	doc:   "CPU architecture of all machines, on AWS and your own servers. A running stack cannot change it. Default: amd64, which is x86-64.",
	want:  "amd64 or arm64",
	field: func(s *Spec) any { return &s.Architecture },
}

// AWSFamily returns the family of the default machine types on AWS.
func AWSFamily(architecture string) string {
	if architecture == arch.ARM64 {
		return "t4g"
	}
	return "t3"
}

// validateArchitecture refuses the key where there is no choice.
func (l *loader) validateArchitecture() {
	provider := l.spec.Provider
	if l.spec.source.has(ArchitectureKey) && provider != ProviderServers && provider != ProviderAWS {
		l.refuse(ArchitectureKey, "is given, must be left out with provider %s: it is for providers aws and servers only",
			provider)
	}
}

// NodeArchitecture returns the processor type of the nodes: amd64 or arm64. Local nodes have that of this machine.
func (s *Spec) NodeArchitecture() string {
	if !s.Facts().Remote {
		return runtime.GOARCH
	}
	return cmp.Or(s.Architecture, arch.AMD64)
}

// deployedArchitecture leaves out the default, because older controllers refuse the field.
func (s *Spec) deployedArchitecture() string {
	if s.Architecture == arch.AMD64 {
		return ""
	}
	return s.Architecture
}

// CheckArchitecture refuses a spec for other processors than its stack has. running may be nil.
func (s *Spec) CheckArchitecture(running *api.Deployment) error {
	if running == nil || running.Architecture == s.deployedArchitecture() {
		return nil
	}
	deployed := cmp.Or(running.Architecture, arch.AMD64)
	return fmt.Errorf("stack %q runs on %s, but its spec is for %s, nothing was changed: write `%s: %[2]s` into the spec",
		s.Stack, deployed, s.NodeArchitecture(), ArchitectureKey)
}
