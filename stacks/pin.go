package stacks

import (
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/version"
)

// pinLine is the line of Pulumi.yaml that pins this devctl.
const pinLine = "devctlVersion: " + version.Version

// File returns the readable path of the project's Pulumi.yaml.
func (p *Project) File() string { return filepath.Join(p.Root, projectFile) }

// NameAfter gives the built-in project the name with which it is written into dir. The name selects the states in a
// backend. Part of it is random, because the folders of two apps can have the same name.
func (p *Project) NameAfter(dir string) error {
	if p.Root != "" {
		return nil
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if err := p.checkRoom(dir); err != nil {
		return err
	}
	p.Name = NameFor(dir) + "-" + strings.ToLower(rand.Text()[:6])
	return nil
}

// Pin writes the version of this devctl into the file of a project that has none.
func (p *Project) Pin() error {
	if p.Version != "" {
		return nil
	}
	text, err := os.ReadFile(p.File())
	if err != nil {
		return err
	}
	text = []byte(strings.TrimRight(string(text), "\r\n") + "\n" + pinLine + "\n")
	if pinned, _, err := parseProject(p.File(), text); err != nil || pinned.Version == "" {
		return fmt.Errorf("cannot change %s: add `%s` yourself", p.File(), pinLine)
	}
	p.Version = version.Version
	return atomicfile.Write(p.File(), text, 0o644)
}

// CheckVersion refuses a devctl whose version is not the pinned one.
func (p *Project) CheckVersion() error {
	if p.Version == "" || p.Version == version.Version {
		return nil
	}
	return fmt.Errorf("%s pins devctl %s, but this is %s: use that version, or write `%s` there to upgrade the project",
		p.File(), p.Version, version.Version, pinLine)
}

// Private reports whether each user has their own copy of the stack.
func (s *Spec) Private() bool { return !s.Facts().Remote && s.State.Backend == "" }

// SharingWarnings returns what can go wrong when several people, or several apps, use the backend of a stack.
func (p *Project) SharingWarnings(s *Spec) (out []Problem) {
	if p.Version != "" || s.State.Backend == "" {
		return nil
	}
	out = append(out, Problem{File: p.File(),
		Message: "a colleague's devctl can replace the machines of a shared stack: add the line `" + pinLine + "`"})
	if builtIn, err := defaultProject(); err == nil && builtIn.Name == p.Name {
		out = append(out, Problem{File: p.File(), Path: "name", Message: fmt.Sprintf(
			"all projects named %s share their stacks in a backend: keep this name while the project has stacks, "+
				"and give your other apps another folder in devctl:state.backend", p.Name)})
	}
	return out
}
