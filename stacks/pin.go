package stacks

import (
	"fmt"
	"path/filepath"

	"devctl/internal/base/version"
)

// PinLine is the line of Pulumi.yaml that pins this devctl.
const PinLine = "devctlVersion: " + version.Version

// File returns the readable path of the project's Pulumi.yaml.
func (p *Project) File() string { return filepath.Join(p.Root, ProjectFile) }

// CheckVersion refuses a devctl whose version is not the pinned one.
func (p *Project) CheckVersion() error {
	if p.Version == "" || p.Version == version.Version {
		return nil
	}
	return fmt.Errorf("%s pins devctl %s, but this is %s: use that version, or write `%s` there to upgrade the project",
		p.File(), p.Version, version.Version, PinLine)
}

// Private reports whether each user has their own copy of the stack.
func (s *Spec) Private() bool { return !s.Facts().Remote && s.State.Backend == "" }

// SharingWarnings returns what can go wrong when several people, or several apps, use the backend of a stack.
func (p *Project) SharingWarnings(s *Spec) (out []Problem) {
	if p.Version != "" || s.State.Backend == "" {
		return nil
	}
	out = append(out, Problem{File: p.File(),
		Message: "a colleague's devctl can replace the machines of a shared stack: add the line `" + PinLine + "`"})
	if builtIn, err := defaultProject(); err == nil && builtIn.Name == p.Name {
		out = append(out, Problem{File: p.File(), Path: "name", Message: fmt.Sprintf(
			"all projects named %s share their stacks in a backend: keep this name while the project has stacks, "+
				"and give your other apps another folder in devctl:state.backend", p.Name)})
	}
	return out
}
