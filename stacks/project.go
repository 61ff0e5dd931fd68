package stacks

import (
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"devctl"
	"devctl/internal/base/textfile"
)

// ProjectFile is the name of the file that makes a folder a project.
const ProjectFile = "Pulumi.yaml"

// Project is a folder with a Pulumi.yaml and stack files, or the project built into devctl.
type Project struct {
	Name        string
	Description string
	Version     string // of devctl; "" if the project pins none
	Root        string // readable path of the folder with Pulumi.yaml; "" for the built-in project
	StackDir    string // readable path of the folder with the stack files
	// OwnProgram is set if the project's own Pulumi program creates its clusters, with devctl's plugin.
	OwnProgram bool
	// PluginDir is the folder in which Pulumi finds that plugin, or "" if the project file names none.
	PluginDir string

	files   fs.FS  // of StackDir
	runtime string // Pulumi's name for the language of its program
}

// FindProject looks for Pulumi.yaml in dir and its parent folders. It skips the projects of other Pulumi programs. If there
// is none, it returns the built-in project.
func FindProject(dir string) (*Project, error) {
	absolute, err := filepath.Abs(dir)
	if err != nil {
		return nil, fmt.Errorf("find the project of %s: %w", dir, err)
	}

	// Behind a symbolic link, ".." is not the parent in the path. One folder must also be one project, however you reach it.
	uncleaned := dir
	if here, err := os.Getwd(); err == nil && !filepath.IsAbs(dir) {
		uncleaned = here + string(filepath.Separator) + dir
	}
	if physical, err := filepath.EvalSymlinks(uncleaned); err == nil && physical != absolute {
		absolute, dir = physical, physical
	}

	for at, root := absolute, dir; ; at, root = filepath.Dir(at), filepath.Join(root, "..") {
		data, err := os.ReadFile(filepath.Join(at, ProjectFile))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, fmt.Errorf("find the project of %s: %w", dir, err)
		}
		if err == nil {
			if project, err := ParseProject(root, data); err != nil || !project.isForeign() {
				return project, err
			}
		}
		if at == filepath.Dir(at) {
			return defaultProject()
		}
	}
}

// IsProject reports whether dir itself has a Pulumi.yaml.
func IsProject(dir string) bool { return isFile(filepath.Join(dir, ProjectFile)) }

// ParseProject returns the project in the folder root, whose ProjectFile has this text.
func ParseProject(root string, data []byte) (*Project, error) {
	p, stackDir, err := parseProject(filepath.Join(root, ProjectFile), data)
	if err != nil {
		return nil, err
	}
	p.Root, p.StackDir = root, stackDir
	if !filepath.IsAbs(stackDir) {
		p.StackDir = filepath.Join(root, stackDir)
	}
	p.files = os.DirFS(p.StackDir)
	p.readProgram(data)
	return p, nil
}

func defaultProject() (*Project, error) {
	data, err := devctl.DefaultProject.ReadFile(ProjectFile)
	if err != nil {
		return nil, fmt.Errorf("open the built-in project: %w", err)
	}
	p, stackDir, err := parseProject(ProjectFile, data)
	if err != nil {
		return nil, fmt.Errorf("open the built-in project: %w", err)
	}
	p.StackDir = "built-in " + stackDir
	if p.files, err = fs.Sub(devctl.DefaultProject, stackDir); err != nil {
		return nil, fmt.Errorf("open the built-in project: %w", err)
	}
	return p, nil
}

// parseProject reads the parts of Pulumi.yaml that devctl needs.
func parseProject(file string, data []byte) (p *Project, stackDir string, err error) {
	var content struct {
		Name           string    `yaml:"name"`
		Description    string    `yaml:"description"`
		Version        string    `yaml:"devctlVersion"`
		StackConfigDir string    `yaml:"stackConfigDir"`
		Runtime        yaml.Node `yaml:"runtime"`
	}
	if err := textfile.UnmarshalYAML(data, &content); err != nil {
		return nil, "", fmt.Errorf("read project file %s: %w", file, err)
	}
	if content.Name == "" {
		return nil, "", fmt.Errorf("read project file %s: it has no name; add one, for example `name: devctl`", file)
	}

	runtime := struct{ Name string }{content.Runtime.Value}
	if content.Runtime.Kind == yaml.MappingNode {
		_ = content.Runtime.Decode(&runtime) // only Pulumi needs a valid one
	}
	return &Project{Name: content.Name, Description: content.Description, Version: content.Version, runtime: runtime.Name}, content.StackConfigDir, nil
}

// NotFoundError means that a project does not have the stack.
type NotFoundError struct {
	Stack    string
	Project  *Project
	Existing []string
}

func (e *NotFoundError) Error() string {
	if err := CheckStackName(e.Stack); err != nil {
		return err.Error() + "; " + e.choice()
	}
	return fmt.Sprintf("stack %q does not exist: there is no %s; %s", e.Stack, e.Project.SpecFile(e.Stack), e.choice())
}

func (e *NotFoundError) choice() string {
	const create = "`devctl stack init`"
	stacks := strings.Join(e.Existing, ", ")
	switch {
	case len(e.Existing) == 0:
		return "the project has no stack yet: create one with " + create
	case e.Project.Root == "":
		return fmt.Sprintf("outside a project (a folder with %s), the stacks are: %s; choose one with --stack, or create one with %s", ProjectFile, stacks, create)
	default:
		return fmt.Sprintf("the stacks are: %s; choose one with --stack, or create one with %s", stacks, create)
	}
}

func fileName(stack string) string { return "Pulumi." + stack + ".yaml" }

// SpecFile returns the readable path of a stack's spec.
func (p *Project) SpecFile(stack string) string { return filepath.Join(p.StackDir, fileName(stack)) }

// Stacks returns the names of the stacks that have a file, sorted. It leaves out those of other Pulumi programs.
func (p *Project) Stacks() ([]string, error) {
	names, err := p.stackFiles()
	return slices.DeleteFunc(names, p.hasForeignStack), err
}

// MayNameBackend reports whether a spec that has mistakes may keep its state outside the data folder.
func (p *Project) MayNameBackend(stack string) bool {
	text, _ := p.SpecText(stack) // Load reports an unreadable file
	return namesBackend.Match(text)
}

// namesBackend matches the value of devctl:state.backend outside a comment, also under a mistyped key.
var namesBackend = regexp.MustCompile(`(?m)^[^#\n]*\b(s3|file)://`)

// SpecText returns the text of a stack's spec. If it has none, the error is fs.ErrNotExist.
func (p *Project) SpecText(stack string) ([]byte, error) {
	f, err := p.files.Open(fileName(stack))
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return textfile.Head(f)
}

// Load reads the spec of a stack. If you can fix the error, it is a *NotFoundError or a *SpecError.
func (p *Project) Load(stack string) (*Spec, error) {
	data, err := p.SpecText(stack)
	switch {
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, fs.ErrInvalid):
		existing, err := p.Stacks()
		if err != nil {
			return nil, err
		}
		return nil, &NotFoundError{Stack: stack, Project: p, Existing: existing}
	case err != nil:
		return nil, fmt.Errorf("read stack %q: %w", stack, err)
	}
	spec, err := Parse(p.SpecFile(stack), data, stack)
	if err != nil {
		return nil, err
	}
	if err := spec.ReadSnippets(); err != nil {
		return nil, err
	}

	spec.ProjectName, spec.ProjectVersion = p.Name, p.Version
	spec.Packages, err = p.packages(stack)
	return spec, err
}

// Overlaps returns the local stacks of the project that use the same addresses as this one. It ignores stacks with an
// invalid file, because they cannot be created either.
func (p *Project) Overlaps(s *Spec) []Problem {
	if s.Facts().Remote {
		return nil
	}
	names, err := p.Stacks()
	if err != nil {
		return []Problem{{File: p.StackDir, Message: err.Error()}}
	}

	own := s.plan().Prefix
	taken := []netip.Prefix{own}
	var overlapping []*Spec
	for _, name := range names {
		if name == s.Stack {
			continue
		}
		other, err := p.Load(name)
		if err != nil || other.Facts().Remote {
			continue
		}
		taken = append(taken, other.plan().Prefix)
		if own.Overlaps(other.plan().Prefix) {
			overlapping = append(overlapping, other)
		}
	}

	var problems []Problem
	for _, other := range overlapping {
		message := fmt.Sprintf("is %q, must not overlap %s of stack %q (%s)", own, other.Network.CIDR, other.Stack, other.source.file)
		if free, found := FreeRange(LocalRanges, own.Bits(), taken); found {
			message += fmt.Sprintf("; %s is free", free)
		}
		problems = append(problems, s.source.problem("devctl:network.cidr", s.Network.CIDR, message))
	}
	return problems
}

// LocalRanges is the recommended range for the networks of local stacks. RFC 2544 reserves it, so real networks do not
// use it.
var LocalRanges = netip.MustParsePrefix("198.18.0.0/16")

// FreeRange returns the first free range of the given size in a pool.
func FreeRange(pool netip.Prefix, bits int, taken []netip.Prefix) (netip.Prefix, bool) {
	all := addressPlan{Prefix: pool}
	size := 1 << (32 - bits)
	for offset := 0; offset < 1<<(32-all.Bits()); offset += size {
		candidate := netip.PrefixFrom(netip.MustParseAddr(all.at(offset)), bits)
		if !slices.ContainsFunc(taken, candidate.Overlaps) {
			return candidate, true
		}
	}
	return netip.Prefix{}, false
}
