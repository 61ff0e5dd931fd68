package stacks

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"devctl"
	"devctl/api/facts"
)

// Providers returns the providers with an example stack.
func Providers() []string { return append([]string{ProviderLocal, ProviderServers}, facts.Names()...) }

// Created is a stack file that Create wrote.
type Created struct {
	Stack   string       `json:"stack"`
	File    string       `json:"file"`
	From    string       `json:"from"`              // provider of the example, or the copied stack
	Project string       `json:"project,omitempty"` // the project file, if Create wrote it too
	CIDR    string       `json:"cidr"`
	Domain  string       `json:"domain"`
	Edit    []EditedNext `json:"edit"` // values that you must set yourself on a cloud

	Overrides []string `json:"overrides,omitempty"` // new Compose files with what differs on this stack
	URLs      []string `json:"urls,omitempty"`      // of the hosts in them
	Variables []string `json:"variables,omitempty"` // that the Compose files need, and the stack does not have
}

// EditedNext is a value from an example that you must replace with your own.
type EditedNext struct {
	Key  string `json:"key"`
	Line int    `json:"line"` // in the file, from 1
	Doc  string `json:"doc"`
	// Optional is set if the stack also works without it.
	Optional bool `json:"optional,omitempty"`
}

// Create writes the file of a new stack from a provider's example, with its own name, domain and network. Outside a
// project it creates one in dir. It never overwrites a file, but returns an *fs.PathError with fs.ErrExist.
func (p *Project) Create(dir, stack, from string) (*Created, error) {
	if message := checkStackName(stack); message != "" {
		return nil, errors.New(message)
	}
	if err := p.checkRoom(dir); err != nil {
		return nil, err
	}
	root, stackDir := p.Root, p.StackDir
	if root == "" {
		root, stackDir = dir, filepath.Join(dir, "stacks")
	}
	created := &Created{Stack: stack, From: from, File: filepath.Join(stackDir, fileName(stack)), Edit: []EditedNext{}}
	text, err := p.adapt(created)
	if err != nil {
		return nil, err
	}
	if p.Root == "" {
		created.Project = filepath.Join(root, projectFile)
		if err := p.copyLocal(stack, stackDir); err != nil {
			return nil, err
		}
		if err := p.writeProject(created.Project); err != nil {
			return nil, err
		}
	}
	if err := writeNew(created.File, text); err != nil {
		return nil, err
	}
	return created, nil
}

// projectText takes the name of a project.
const projectText = `# The name selects the states of this project's stacks: keep it while they exist.
name: %s
runtime: go
stackConfigDir: stacks
` + pinLine + "\n"

func (p *Project) writeProject(file string) error {
	return writeNew(file, fmt.Appendf(nil, projectText, p.Name))
}

// copyLocal gives a new project the built-in stack, because it may be running. The stack that is created replaces it if it has
// the same name.
func (p *Project) copyLocal(stack, stackDir string) error {
	if stack == ProviderLocal {
		return nil
	}
	text, err := fs.ReadFile(p.files, fileName(ProviderLocal))
	if err == nil {
		err = writeNew(filepath.Join(stackDir, fileName(ProviderLocal)), text)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// writeNew writes a file that must not exist yet.
func writeNew(path string, data []byte) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o644)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	return errors.Join(err, f.Close())
}

// exampleOf returns the example for a provider, and its text.
func exampleOf(provider string) (*Spec, []byte, error) {
	text, err := fs.ReadFile(devctl.Examples, "stacks/"+fileName(provider))
	if err != nil {
		return nil, nil, fmt.Errorf("there is no example for %q, only for %s", provider, strings.Join(Providers(), ", "))
	}
	spec, err := Parse("example for "+provider, text, provider)
	return spec, text, err
}

// adapt returns the new file's text, based on the example.
func (p *Project) adapt(c *Created) ([]byte, error) {
	spec, example, err := exampleOf(c.From)
	if err != nil {
		return nil, err
	}
	network, err := p.freeNetwork(c.Stack, spec)
	if err != nil {
		return nil, err
	}
	c.CIDR = network.String()
	_, rest, _ := strings.Cut(spec.Domain, ".")
	c.Domain = c.Stack + "." + rest
	lines := strings.Split(string(example), "\n")
	spec.source.replace(lines, "devctl:network.cidr", spec.Network.CIDR, c.CIDR)
	spec.source.replace(lines, "devctl:domain", spec.Domain, c.Domain)
	if place, cloud := spec.source.positions["devctl:"+c.From]; cloud && spec.Facts().OwnBucket {
		lines = slices.Insert(lines, place.line, "    bucket: "+newBucket(c.Stack)+"  # files for machines; a new name replaces all machines")
	}
	for len(lines) > 0 && strings.HasPrefix(lines[0], "#") { // the comment is about the example
		lines = lines[1:]
	}
	text := fmt.Sprintf("# The stack %s, created by `devctl stack init` from the example for %s.\n"+
		"# `devctl config schema` describes every key, `devctl config check` checks this file.\n%s", c.Stack, c.From, strings.Join(lines, "\n"))
	made, err := Parse(c.File, []byte(text), c.Stack)
	if err != nil {
		return nil, fmt.Errorf("adapt the example for %s: %w", c.From, err)
	}
	if made.Network.CIDR != c.CIDR || made.Domain != c.Domain {
		return nil, fmt.Errorf("adapt the example for %s: it must set its network and its domain", c.From)
	}
	for _, k := range keys() {
		if place, given := made.source.positions[k.path]; given && c.From != ProviderLocal && slices.Contains(ownersKeys, k.path) {
			c.Edit = append(c.Edit, EditedNext{Key: k.path, Line: place.line, Doc: k.doc})
		}
	}
	slices.SortFunc(c.Edit, func(a, b EditedNext) int { return cmp.Compare(a.Line, b.Line) })
	return []byte(text), nil
}

// ownersKeys are the keys with placeholders in the examples for clouds.
var ownersKeys = []string{serversPath, "devctl:domain", "devctl:adminCidrs", "devctl:sshKeys", "devctl:endpoint.clientCidrs", "devctl:state.backend",
	"devctl:aws.region", "devctl:aws.coreos.release", "devctl:aws.hostedZone", "devctl:digitalocean.region", "devctl:digitalocean.coreos.url"}

// replace replaces the value at path in the lines of the source.
func (s source) replace(lines []string, path, old, value string) {
	place, found := s.positions[path]
	if !found {
		return
	}
	line := lines[place.line-1]
	lines[place.line-1] = line[:place.column-1] + strings.Replace(line[place.column-1:], old, value, 1)
}

// cidrKey matches the network in the text of a spec.
var cidrKey = regexp.MustCompile(`\bcidr: *"?([0-9./]+)`)

// networksBeside returns the networks of the project's other stacks.
func (p *Project) networksBeside(stack string) ([]netip.Prefix, error) {
	names, err := p.Stacks()
	if err != nil {
		return nil, err
	}
	var taken []netip.Prefix
	for _, name := range names {
		if other, err := p.Load(name); err == nil && name != stack {
			taken = append(taken, other.plan().Prefix)
		} else if text, err := fs.ReadFile(p.files, fileName(name)); err == nil && name != stack { // the spec is invalid
			if found := cidrKey.FindSubmatch(text); found != nil {
				prefix, _ := netip.ParsePrefix(string(found[1])) // an invalid one overlaps nothing
				taken = append(taken, prefix)
			}
		}
	}
	return taken, nil
}

// freeNetwork returns the example's network, or the next range of the same size that no other stack of the project uses.
func (p *Project) freeNetwork(stack string, example *Spec) (netip.Prefix, error) {
	taken, err := p.networksBeside(stack)
	if err != nil {
		return netip.Prefix{}, err
	}
	own := example.plan().Prefix
	if !slices.ContainsFunc(taken, own.Overlaps) {
		return own, nil
	}
	pool := localRanges
	if example.Facts().Remote {
		pool = netip.MustParsePrefix("10.0.0.0/8")
	}
	free, found := freeRange(pool, own.Bits(), taken)
	if !found {
		return netip.Prefix{}, fmt.Errorf("the stacks of this project use all of %s: no network of the size of %s is left", pool, own)
	}
	return free, nil
}

// Delete deletes the files of a stack and returns the name of its spec.
func (p *Project) Delete(stack string) (file string, err error) {
	if p.Root == "" {
		return "", fmt.Errorf("stack %q is built into devctl", stack)
	}
	if err := p.CheckOwn(stack); err != nil {
		return "", err
	}
	for _, name := range []string{packagesName(stack), secretsName(stack), fileName(stack)} {
		if err := os.Remove(filepath.Join(p.StackDir, name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("remove the spec of stack %q: %w", stack, err)
		}
	}
	return p.file(stack), nil
}
