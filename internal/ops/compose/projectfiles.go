package compose

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/template"
	"github.com/compose-spec/compose-go/v2/types"
	"go.yaml.in/yaml/v3"

	"devctl/images"
	"devctl/internal/base/textfile"
	"devctl/internal/ops/variables"
	"devctl/stacks"
)

// projectFiles are the files that the specs and the Compose files of a project name, for any of its stacks and for
// `docker compose`. They need not exist.
type projectFiles struct {
	secrets  []string
	envFiles []string // of stacks, services and includes
	own      []string // that devctl reads, and no app: specs and Compose files
}

// findProjectFiles skips what it cannot read, because a mistake in one stack must not stop another.
func findProjectFiles(spec *stacks.Spec) (found projectFiles) {
	all := found.addSpecs(spec)

	// Other files next to these are for `docker compose`, or for a stack that only this machine lacks.
	var files, folders []string
	for _, stack := range all {
		for _, file := range stack.ComposeFiles() {
			files = append(files, file)
			folders = append(folders, filepath.Dir(file))
		}
	}
	slices.Sort(folders)
	folders = slices.Compact(folders)
	for _, folder := range folders {
		files = append(files, matching(folder, "compose*.y*ml", "docker-compose*.y*ml")...)
	}

	for _, stack := range all {
		for _, folder := range folders {
			found.envFiles = append(found.envFiles, filepath.Join(folder, stack.VariablesFile()))
		}
		scan := composeScan{projectFiles: &found, stack: stack, seen: map[string]bool{}}
		for _, file := range files {
			scan.read(file, scan.folderOf(file))
		}
	}
	return found
}

// addSpecs adds devctl's own files. It returns the specs of the project's stacks, as far as their files are concerned.
func (p *projectFiles) addSpecs(spec *stacks.Spec) []*stacks.Spec {
	all := []*stacks.Spec{spec}
	folder := filepath.Dir(spec.SharedSecretsFile())
	if spec.App != "" {
		return append(all, p.addApp(folder, spec)...)
	}

	p.own = append(p.own, matching(folder, "Pulumi.*")...)
	if project, err := stacks.FindProject(folder); err == nil && project.Root != "" {
		p.own = append(p.own, project.File())
	}
	for _, file := range matching(folder, "Pulumi.*.yaml") {
		name := middleOf(file)
		if name == spec.Stack {
			continue
		}
		text, _ := textfile.HeadOf(file)
		other, err := stacks.Parse(file, text, name)
		if err != nil {
			other = withOwnFile(name)
		}
		all = append(all, other)
	}
	return all
}

// addApp is addSpecs for the folder of an app, which only knows other stacks from the names of its files.
func (p *projectFiles) addApp(folder string, spec *stacks.Spec) (others []*stacks.Spec) {
	p.own = append(p.own, matching(folder, stacks.AppFile, stacks.AppSecretsName("*"))...)
	for _, file := range matching(folder, stacks.OwnEnvFile("*")) {
		if !images.IsTemplate(file) && !isLaptop(spec) {
			p.own = append(p.own, file)
		}
	}

	overrides := stacks.OverrideFile(filepath.Base(spec.ComposeFiles()[0]), "", "*")
	for _, file := range matching(folder, stacks.AppSecretsName("*"), overrides) {
		others = append(others, withOwnFile(middleOf(file)))
	}
	return others
}

// withOwnFile returns the spec of a stack of which only the name is known.
func withOwnFile(stack string) *stacks.Spec {
	return &stacks.Spec{Stack: stack, EnvFile: stacks.OwnEnvFile(stack)}
}

// middleOf returns the stack in a name such as Pulumi.prod.yaml.
func middleOf(file string) string {
	return strings.TrimPrefix(filepath.Ext(strings.TrimSuffix(file, filepath.Ext(file))), ".")
}

// matching returns the files of a folder with such names. Unlike for filepath.Glob, the folder's path is no pattern.
func matching(folder string, patterns ...string) (files []string) {
	entries, _ := os.ReadDir(folder)
	for _, entry := range entries {
		for _, pattern := range patterns {
			if matched, _ := filepath.Match(pattern, entry.Name()); matched && !entry.IsDir() {
				files = append(files, filepath.Join(folder, entry.Name()))
			}
		}
	}
	return files
}

// composeScan finds the paths in Compose files, with the variables of one stack. Compose's library would stop at a
// missing variable, and at a file that only overrides another.
type composeScan struct {
	*projectFiles
	stack *stacks.Spec
	seen  map[string]bool // Compose files
}

// folderOf returns the folder at which the paths of a file start. That is the folder of its project's first file.
func (c composeScan) folderOf(file string) string {
	first := map[string]string{}
	for i := range c.stack.Services {
		name, project := c.stack.ComposeFile(i)
		first[project] = cmp.Or(first[project], name)
		if name == file {
			return filepath.Dir(first[project])
		}
	}
	return filepath.Dir(file)
}

// read adds a Compose file, and the files that it names. Its paths start at folder.
func (c composeScan) read(file, folder string) {
	var root yaml.Node
	if c.seen[realPath(file)] || !isFile(file) {
		return
	}
	c.seen[realPath(file)] = true
	c.own = append(c.own, file)
	text, _ := textfile.HeadOf(file)
	if yaml.Unmarshal(text, &root) != nil || len(root.Content) == 0 {
		return
	}
	top := root.Content[0]

	for _, secret := range valuesOf(valueAt(top, "secrets")) {
		c.secrets = append(c.secrets, c.paths(folder, valueAt(secret, "file"))...)
	}
	for _, service := range valuesOf(valueAt(top, "services")) {
		for _, file := range c.paths(folder, valueAt(service, "env_file")) {
			c.envFiles = append(c.envFiles, file, variables.OwnFileFor(c.stack, file))
		}
		for _, base := range c.paths(folder, valueAt(service, "extends", "file")) {
			c.read(base, filepath.Dir(base))
		}
	}
	for _, item := range valueAt(top, "include").Content {
		c.envFiles = append(c.envFiles, c.paths(folder, valueAt(item, "env_file"))...)
		for _, included := range c.paths(folder, item) {
			c.read(included, filepath.Dir(included))
		}
	}
}

// valuesOf returns the values of a mapping.
func valuesOf(n *yaml.Node) (values []*yaml.Node) {
	for i, child := range cmp.Or(n.Alias, n).Content {
		if i%2 == 1 {
			values = append(values, child)
		}
	}
	return values
}

// paths returns the files in a value. It is a path, a mapping with the key path, or a list of these.
func (c composeScan) paths(folder string, n *yaml.Node) (files []string) {
	if n = cmp.Or(n.Alias, n); n.Kind == yaml.MappingNode {
		n = valueAt(n, "path")
	}
	for _, item := range append([]*yaml.Node{n}, n.Content...) {
		if item = cmp.Or(item.Alias, item); item.Kind == yaml.MappingNode {
			item = valueAt(item, "path")
		}

		switch file := c.substitute(folder, item.Value); {
		case filepath.IsAbs(file):
			files = append(files, file)
		case file != "":
			files = append(files, filepath.Join(folder, file))
		}
	}
	return files
}

// substitute replaces the variables in a path. It returns "" if one that is required is missing.
func (c composeScan) substitute(folder, path string) string {
	if !strings.Contains(path, "$") {
		return path
	}
	known := types.Mapping{"DEVCTL_STACK": c.stack.Stack, "PWD": realPath(folder)}
	known.Merge(variables.ReadFile(filepath.Join(folder, c.stack.VariablesFile()), known.Resolve).Values)
	path, _ = template.SubstituteWithOptions(path, known.Resolve, template.WithoutLogging)
	return path
}
