// Package links checks that the manual's links, and the pages that the code names, exist.
package links

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

var (
	codeBlock   = regexp.MustCompile("(?ms)^ *```.*?^ *```")
	codeSpan    = regexp.MustCompile("`[^`]*`")
	link        = regexp.MustCompile(`\]\(([^)\s]+)`)
	heading     = regexp.MustCompile(`(?m)^#+ (.*)$`)
	punctuation = regexp.MustCompile(`[^\pL\pN _-]`)
	// A path that follows other folders belongs to a URL.
	namedPage = regexp.MustCompile(`(?:^|[^\w/.]|\.\./|\\n)(docs/[\w/-]+(?:\.md|\.png)?(?:#[\w-]+)?)`)
)

// skipped are the folders with built files, with files that releases wrote, and with this test's broken examples.
var skipped = []string{".git", "bin", "dist", "tools/node_modules", "test/released/testdata", "test/links"}

// foreign has the pages of other projects, by the file that names them.
var foreign = map[string]string{"ignition/butane.go": "docs/specs.md"}

func TestLinks(t *testing.T) {
	t.Parallel()
	for _, problem := range broken(t, os.DirFS("../..")) {
		t.Errorf("%s does not exist", problem)
	}
}

func TestBrokenLinksAreFound(t *testing.T) {
	t.Parallel()
	root := fstest.MapFS{
		"Makefile":  {Data: []byte("cat docs/a.md docs/b.md")},
		"a.go":      {Data: []byte(`"../docs/c.md" // https://example.com/docs/d.md`)},
		"a.yaml":    {Data: []byte("# docs/a.md#its-up, docs/a.md#down")},
		"docs/a.md": {Data: []byte("# It's `up`\n# It's `up`\n```\n# code\n[a](no)\n```\n[a](#its-up-1) [b](#code) [c](../a.go) [d](e.md) [e](https://example.com)")},
	}
	want := []string{"Makefile: docs/b.md", "a.go: docs/c.md", "a.yaml: docs/a.md#down", "docs/a.md: docs/a.md#code", "docs/a.md: docs/e.md"}
	if diff := cmp.Diff(want, broken(t, root)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// broken returns "FILE: TARGET" for each missing target.
func broken(t *testing.T, root fs.FS) (out []string) {
	t.Helper()
	err := fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains(skipped, file):
			return fs.SkipDir
		case file != "Makefile" && !slices.Contains([]string{".md", ".go", ".yaml", ".yml"}, path.Ext(file)):
			return nil
		}
		text, err := fs.ReadFile(root, file)
		for _, target := range targets(file, string(text)) {
			if target != foreign[file] && !exists(root, target) {
				out = append(out, file+": "+target)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return out
}

// targets returns what a file refers to, as paths from the root.
func targets(file, text string) (out []string) {
	if strings.Contains(text, "docs/") {
		for _, found := range namedPage.FindAllStringSubmatch(text, -1) {
			out = append(out, path.Clean(found[1]))
		}
	}
	if path.Ext(file) != ".md" {
		return out
	}
	prose := codeSpan.ReplaceAllString(codeBlock.ReplaceAllString(text, ""), "")
	for _, found := range link.FindAllStringSubmatch(prose, -1) {
		switch target := found[1]; {
		case strings.HasPrefix(target, "#"):
			out = append(out, file+target)
		case !strings.Contains(target, ":"):
			out = append(out, path.Join(path.Dir(file), target))
		}
	}
	return out
}

// exists reports whether a file exists, and has the anchor if the target names one. Anchors are made as on GitHub.
func exists(root fs.FS, target string) bool {
	file, anchor, _ := strings.Cut(target, "#")
	if anchor == "" {
		_, err := fs.Stat(root, file)
		return err == nil
	}
	text, err := fs.ReadFile(root, file)
	if err != nil {
		return false
	}
	seen := map[string]int{}
	for _, found := range heading.FindAllStringSubmatch(codeBlock.ReplaceAllString(string(text), ""), -1) {
		name := strings.ReplaceAll(punctuation.ReplaceAllString(strings.ToLower(found[1]), ""), " ", "-")
		if anchor == name || seen[name] > 0 && anchor == fmt.Sprint(name, "-", seen[name]) {
			return true
		}
		seen[name]++
	}
	return false
}
