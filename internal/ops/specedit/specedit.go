// Package specedit changes single values in the files of a project, and keeps the rest of their text.
package specedit

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"regexp"
	"strconv"
	"strings"

	"devctl/images"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/version"
	"devctl/stacks"
)

// change is an edit of a spec's text.
type change struct {
	apply  func(spec *stacks.Spec, text string) string
	done   func(spec *stacks.Spec) bool
	byHand string // what the user must do if apply does not find its place
}

// write applies the change to the spec of a stack, and returns its file. It never writes an invalid spec.
func (c change) write(p *stacks.Project, stack string) (file string, err error) {
	file = p.SpecFile(stack)
	before, err := os.ReadFile(file)
	if err != nil {
		return "", fmt.Errorf("read stack %q: %w", stack, err)
	}
	spec, err := stacks.Parse(file, before, stack)
	if err != nil || c.done(spec) {
		return file, err
	}

	after := []byte(c.apply(spec, string(before)))
	spec, err = stacks.Parse(file, after, stack)
	if err != nil {
		return "", err
	}
	if !c.done(spec) {
		return "", fmt.Errorf("cannot change %s: %s yourself, and run `devctl up`", file, c.byHand)
	}
	return file, atomicfile.Write(file, after, 0o644)
}

// Replace returns the text of a spec with another value for a key. If the text lacks the key, it stays as it is.
func Replace(spec *stacks.Spec, text, key, old, value string) string {
	line, column := spec.Position(key)
	if line == 0 {
		return text
	}

	lines := strings.Split(text, "\n")
	found := lines[line-1]
	lines[line-1] = found[:column-1] + strings.Replace(found[column-1:], old, value, 1)
	return strings.Join(lines, "\n")
}

// firstKey matches from config up to the first key below it. Its groups are the line of config, and that key's
// indentation.
var firstKey = regexp.MustCompile(`(?m)^(config:[ \t]*(?:#.*)?\r?\n)(?:[ \t]*(?:#.*)?\r?\n)*([ \t]+)`)

// TurnOn adds a key with an empty mapping to the spec of a stack, unless it has the key. It returns the file.
func TurnOn(p *stacks.Project, stack, key string) (file string, err error) {
	return change{
		apply: func(_ *stacks.Spec, text string) string {
			at := firstKey.FindStringSubmatchIndex(text)
			if at == nil {
				return text
			}
			return text[:at[3]] + text[at[4]:at[5]] + key + ": {}\n" + text[at[3]:]
		},
		done:   func(spec *stacks.Spec) bool { return spec.Has(key) },
		byHand: "add `" + key + ": {}`",
	}.write(p, stack)
}

// SetDataCount changes the number of data nodes in the spec of a stack, and returns the file.
func SetDataCount(p *stacks.Project, stack string, count int) (file string, err error) {
	const key = "devctl:nodes.data.count"
	return change{
		apply: func(spec *stacks.Spec, text string) string {
			return Replace(spec, text, key, strconv.Itoa(spec.Nodes.Data.Count), strconv.Itoa(count))
		},
		done:   func(spec *stacks.Spec) bool { return spec.Nodes.Data.Count == count },
		byHand: fmt.Sprintf("set %s to %d", key, count),
	}.write(p, stack)
}

// Update writes the versions that a stack's next `up` uses: the packages in its images, and the release of Fedora
// CoreOS. Empty values stay as they are. It returns the changed files.
func Update(p *stacks.Project, s *stacks.Spec, packages images.Packages, coreos string) (changed []string, err error) {
	if len(packages) > 0 {
		file := p.PackagesFile(s.Stack)
		if err := atomicfile.Write(file, []byte(packages.String()), 0o644); err != nil {
			return nil, err
		}
		changed = append(changed, file)
	}
	if coreos == "" {
		return changed, nil
	}

	key, _ := s.CoreOS()
	file, err := change{
		apply: func(spec *stacks.Spec, text string) string {
			_, old := spec.CoreOS()
			return Replace(spec, text, key, old, coreos)
		},
		done: func(spec *stacks.Spec) bool {
			_, release := spec.CoreOS()
			return release == coreos
		},
		byHand: fmt.Sprintf("set %s to %q", key, coreos),
	}.write(p, s.Stack)
	if err != nil {
		return changed, fmt.Errorf("set the release of Fedora CoreOS: %w", err)
	}
	return append(changed, file), nil
}

// Pin writes the version of this devctl into the file of a project that has none.
func Pin(p *stacks.Project) error {
	if p.Version != "" {
		return nil
	}
	text, err := os.ReadFile(p.File())
	if err != nil {
		return fmt.Errorf("pin the version of devctl: %w", err)
	}

	text = []byte(strings.TrimRight(string(text), "\r\n") + "\n" + stacks.PinLine + "\n")
	if pinned, err := stacks.ParseProject(p.Root, text); err != nil || pinned.Version == "" {
		return fmt.Errorf("cannot change %s: add `%s` yourself", p.File(), stacks.PinLine)
	}
	p.Version = version.Version
	return atomicfile.Write(p.File(), text, 0o644)
}

// Delete deletes the files of a stack, and returns the name of its spec.
func Delete(p *stacks.Project, stack string) (file string, err error) {
	if p.Root == "" {
		return "", fmt.Errorf("stack %q is built into devctl", stack)
	}
	if err := p.CheckOwn(stack); err != nil {
		return "", err
	}

	for _, file := range []string{p.PackagesFile(stack), p.SecretsFile(stack), p.SpecFile(stack)} {
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return "", fmt.Errorf("remove the spec of stack %q: %w", stack, err)
		}
	}
	return p.SpecFile(stack), nil
}
