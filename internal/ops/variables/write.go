package variables

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"devctl/internal/base/atomicfile"
	"devctl/stacks"
)

var (
	escapes       = strings.NewReplacer(`\`, `\\`, `"`, `\"`, `$`, `\$`, "\n", `\n`, "\r", `\r`)
	needsNoQuotes = regexp.MustCompile(`^[\w.,:/@=+-]+$`)
)

// Quote returns a value as one line that Compose reads back unchanged.
func Quote(value string) string { return `"` + escapes.Replace(value) + `"` }

// lineFor returns the line that gives a variable exactly this value.
func lineFor(name, value string) string {
	if needsNoQuotes.MatchString(value) {
		return name + "=" + value
	}
	return name + "=" + Quote(value)
}

// passOn returns the line through which a secret reaches an env_file that does not bring all secrets along.
func passOn(name string) string { return fmt.Sprintf("%s=${%[1]s}", name) }

const header = `# The plain variables of stack %[1]s. A line with only a name leaves that variable out.
# Commit this file. devctl -s %[1]s config set NAME=VALUE changes it, and encrypts secrets.
`

// lines returns the lines of the file without their ends. A stack's own file starts with a header.
func (f File) lines(stack string) []string {
	text := f.Text
	if !isFile(f.Path) && filepath.Base(f.Path) != stacks.DefaultEnvFile {
		text = fmt.Sprintf(header, stack)
	}
	if text == "" {
		return nil
	}
	return strings.Split(strings.TrimSuffix(strings.ReplaceAll(text, "\r\n", "\n"), "\n"), "\n")
}

// replace returns the lines of the file with new entries, by their names. An empty one removes the variable.
func (f File) replace(stack string, entries map[string]string) ([]string, error) {
	lines := f.lines(stack)
	left := maps.Clone(entries)
	for _, e := range slices.Backward(entriesIn(f.Text)) { // the last line of a name counts, so it keeps its place
		if _, changes := entries[e.Name]; !changes {
			continue
		}
		if e.Text == "" {
			return nil, fmt.Errorf("line %d has several variables: give %s its own line", e.Line, e.Name)
		}

		lines = slices.Delete(lines, e.Line-1, e.Last)
		if left[e.Name] != "" {
			lines = slices.Insert(lines, e.Line-1, left[e.Name])
		}
		delete(left, e.Name)
	}

	for _, name := range slices.Sorted(maps.Keys(left)) {
		if left[name] != "" {
			lines = append(lines, left[name])
		}
	}
	return lines, nil
}

// write replaces the content of the file. It keeps its mode, its line ends, and a link to it.
func (f File) write(lines []string) error {
	if f.Mistake != nil {
		return f.Mistake
	}

	var text string
	for _, line := range lines {
		text += line + "\n"
	}
	if strings.Contains(f.Text, "\r\n") {
		text = strings.ReplaceAll(text, "\n", "\r\n")
	}

	mode := fs.FileMode(0o644)
	if info, err := os.Stat(f.Path); err == nil {
		mode = info.Mode().Perm()
	}
	return atomicfile.Write(realPath(f.Path), []byte(text), mode)
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// realPath returns a path without symbolic links. One that does not exist stays as it is.
func realPath(path string) string {
	target, _ := filepath.EvalSymlinks(path)
	return cmp.Or(target, path)
}
