package drafts

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"devctl/stacks"
)

// specDir is where a new project keeps its specs.
const specDir = "stacks"

// projectText takes the name of a project.
const projectText = `# The name selects the states of this project's stacks: keep it while they exist.
name: %s
runtime: go
stackConfigDir: ` + specDir + "\n" + stacks.PinLine + "\n"

var notInName = regexp.MustCompile(`[^a-z0-9]+`)

// NameFor returns a valid name for the stack of a folder. The path must be absolute.
func NameFor(dir string) string {
	name := notInName.ReplaceAllString(strings.ToLower(filepath.Base(dir)), "-")
	name = strings.TrimLeft(name, "-0123456789")
	return cmp.Or(strings.TrimRight(name[:min(len(name), 20)], "-"), "app")
}

// NameProject gives the built-in project the name with which it is written into dir. The name selects the states in a
// backend. Part of it is random, because the folders of two apps can have the same name.
func NameProject(p *stacks.Project, dir string) error {
	if p.Root != "" {
		return nil
	}
	dir, err := filepath.Abs(dir)
	if err != nil {
		return fmt.Errorf("name the project: %w", err)
	}
	if err := checkRoom(p, dir); err != nil {
		return err
	}

	p.Name = NameFor(dir) + "-" + strings.ToLower(rand.Text()[:6])
	return nil
}

// checkRoom refuses a new project in the folder of another Pulumi program.
func checkRoom(p *stacks.Project, dir string) error {
	if p.Root != "" || !stacks.IsProject(dir) {
		return nil
	}
	return &stacks.ForeignError{
		File: filepath.Join(dir, stacks.ProjectFile),
		Next: "devctl needs its own folder, so move your Compose files into one, and run the command there",
	}
}

// newStack returns the names of a new stack's files. Outside a project, they are those of a new project in dir.
func newStack(p *stacks.Project, dir, stack, from string) (*Created, error) {
	if err := stacks.CheckStackName(stack); err != nil {
		return nil, err
	}

	created := &Created{Stack: stack, From: from, File: p.SpecFile(stack), Edit: []EditedNext{}}
	if p.Root == "" {
		created.Project = filepath.Join(dir, stacks.ProjectFile)
		created.File = filepath.Join(dir, specDir, filepath.Base(created.File))
	}
	return created, nil
}

// write writes the project, if it is a new one, and then the spec.
func (c *Created) write(p *stacks.Project, spec []byte) error {
	if c.Project != "" {
		if err := writeNew(c.Project, fmt.Appendf(nil, projectText, p.Name)); err != nil {
			return err
		}
	}
	return writeNew(c.File, spec)
}

// keepBuiltIn gives a new project the built-in stack, because it may be running. A new stack with its name replaces it.
func (c *Created) keepBuiltIn(p *stacks.Project) error {
	const builtIn = stacks.ProviderLocal
	if c.Project == "" || c.Stack == builtIn {
		return nil
	}
	text, err := p.SpecText(builtIn)
	if err != nil {
		return fmt.Errorf("read the built-in stack: %w", err)
	}

	err = writeNew(filepath.Join(filepath.Dir(c.File), filepath.Base(p.SpecFile(builtIn))), text)
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// NameApp writes the file in which the repository of an app remembers its name.
func NameApp(dir, name string) error {
	const text = "# This app runs on the stack of another repository. Commit this file.\napp: %s\n%s # for CI\n"
	return writeNew(filepath.Join(dir, stacks.AppFile), fmt.Appendf(nil, text, name, stacks.PinLine))
}

// writeNew writes a file that must not exist yet. Its errors are an *fs.PathError, which names the step and the file.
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

// physical returns an absolute path without symbolic links.
func physical(dir string) (string, error) {
	absolute, err := filepath.Abs(dir)
	if err == nil {
		absolute, err = filepath.EvalSymlinks(absolute)
	}
	if err != nil {
		return "", fmt.Errorf("find the folder %s: %w", dir, err)
	}
	return absolute, nil
}
