package stacks

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl/internal/base/lists"
	"devctl/internal/base/textfile"
)

// ForeignError means that a file belongs to a Pulumi program other than devctl.
type ForeignError struct {
	File string
	Next string // what to do instead
}

func (e *ForeignError) Error() string {
	return fmt.Sprintf("%s belongs to another Pulumi project, nothing was changed: %s", e.File, e.Next)
}

// isForeign reports whether another Pulumi program owns the project. One with a spec is devctl's, whatever else it has.
func (p *Project) isForeign() bool {
	if p.Version != "" {
		return false
	}
	names, err := p.stackFiles()
	if err != nil { // the code that needs a stack reports it
		return false
	}
	if slices.ContainsFunc(names, p.hasSpec) {
		return false
	}
	if slices.ContainsFunc(names, p.hasForeignStack) || p.runtime != "" && p.runtime != "go" {
		return true
	}

	// Each project that devctl has written has a folder for its specs.
	module, _ := os.ReadFile(filepath.Join(p.Root, "go.mod")) // most have none
	return p.StackDir == filepath.Clean(p.Root) && bytes.Contains(module, []byte("github.com/pulumi/pulumi/sdk"))
}

// readProgram sets what the project file says about a program that Pulumi runs with devctl's plugin.
func (p *Project) readProgram(projectText []byte) {
	type plugin struct{ Name, Path string }
	var project struct {
		Main    string
		Plugins struct{ Providers []plugin }
	}
	_ = yaml.Unmarshal(projectText, &project) // only Pulumi needs valid values
	own, found := lists.Find(project.Plugins.Providers, func(one plugin) bool { return one.Name == "devctl" })
	if !found {
		return
	}

	p.PluginDir = own.Path
	if !filepath.IsAbs(own.Path) {
		p.PluginDir = filepath.Join(p.Root, own.Path)
	}

	sources, _ := fs.Glob(os.DirFS(filepath.Join(p.Root, project.Main)), "*.go") // the pattern is valid
	p.OwnProgram = len(sources) > 0 && !strings.HasSuffix(path.Clean(project.Main), "cmd/stack")
}

// hasSpec reports whether the file of a stack has one of devctl's keys. It may still have mistakes.
func (p *Project) hasSpec(stack string) bool {
	text, _ := p.SpecText(stack) // Load reports an unreadable file
	text, _ = textfile.Decode(text)
	return bytes.Contains(text, []byte(namespace))
}

// hasForeignStack reports whether the file of a stack has Pulumi's settings, and none of devctl's keys.
func (p *Project) hasForeignStack(stack string) bool {
	text, err := p.SpecText(stack)
	if err != nil || p.hasSpec(stack) {
		return false
	}
	var file struct {
		Config          map[string]yaml.Node `yaml:"config"`
		Environment     yaml.Node            `yaml:"environment"`
		Salt            string               `yaml:"encryptionsalt"`
		SecretsProvider string               `yaml:"secretsprovider"`
	}
	if textfile.UnmarshalYAML(text, &file) != nil {
		return false
	}
	return len(file.Config) > 0 || !file.Environment.IsZero() || file.Salt != "" || file.SecretsProvider != ""
}

// CheckOwn refuses a stack whose file belongs to another Pulumi program.
func (p *Project) CheckOwn(stack string) error {
	if p.hasForeignStack(stack) {
		return &ForeignError{File: p.SpecFile(stack), Next: "use `pulumi` for this stack"}
	}
	return nil
}

// stackFiles returns the names of all stacks that have a file, sorted.
func (p *Project) stackFiles() ([]string, error) {
	entries, err := fs.ReadDir(p.files, ".")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the stacks in %s: %w", p.StackDir, err)
	}
	var names []string
	for _, entry := range entries {
		rest, isStack := strings.CutPrefix(entry.Name(), "Pulumi.")
		name, isYAML := strings.CutSuffix(rest, ".yaml")
		if isStack && isYAML && name != "" && !entry.IsDir() {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names, nil
}
