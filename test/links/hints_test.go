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

	"devctl"
	"devctl/docs"
	"devctl/internal/cli/manual"
)

var (
	// A hint that is not in backticks has one word.
	hint = regexp.MustCompile("`devctl docs ([a-z][^`\"\n]*)`|devctl docs ([a-z][\\w/-]*)")
	// comment is a line of Go that users do not see.
	comment = regexp.MustCompile(`(?m)(^|\s)// .*$`)
)

// shipped are the directories whose texts reach users who have no checkout.
var shipped = []string{"api", "cmd", "components", "ignition", "images", "internal", "stacks", "units"}

func TestHints(t *testing.T) {
	t.Parallel()
	for _, problem := range badHints(t, os.DirFS("../..")) {
		t.Error(problem)
	}
}

func TestBadHintsAreFound(t *testing.T) {
	t.Parallel()
	root := fstest.MapFS{
		"internal/a.go":  {Data: []byte("// See docs/start.md.\n\"see devctl docs servers\", \"see devctl docs servers/xyzzy\"")},
		"stacks/a.yaml":  {Data: []byte("# see docs/start.md")},
		"docs/start.md":  {Data: []byte("`devctl docs TOPIC`, `devctl docs xyzzy plugh`")},
		"test/a_test.go": {Data: []byte("devctl docs xyzzy")},
	}

	want := []string{
		`docs/start.md: "devctl docs xyzzy plugh" finds 0 topics, want 1`,
		`internal/a.go: "devctl docs servers/xyzzy" finds 0 topics, want 1`,
		`stacks/a.yaml: an installed devctl has no file docs/start.md: name "devctl docs PAGE" instead`,
	}
	if diff := cmp.Diff(want, badHints(t, root)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

// badHints describes each `devctl docs TOPIC` that does not find exactly one topic, and each text for users that names a
// page by its path.
func badHints(t *testing.T, root fs.FS) (problems []string) {
	t.Helper()
	m, err := manual.Load(manual.Source{Pages: docs.Pages, Changelog: devctl.Changelog})
	if err != nil {
		t.Fatal(err)
	}

	err = fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (slices.Contains(skipped, file) || entry.Name() == "testdata"):
			return fs.SkipDir
		case !entry.Type().IsRegular() || strings.HasSuffix(file, "_test.go"):
			return nil
		}

		content, err := fs.ReadFile(root, file)
		problems = append(problems, badHintsIn(m, file, string(content))...)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return problems
}

func badHintsIn(m *manual.Manual, file, text string) (problems []string) {
	if !strings.Contains(text, "docs") {
		return nil
	}
	if path.Ext(file) == ".go" {
		text = comment.ReplaceAllString(text, "")
	}

	for _, found := range hint.FindAllStringSubmatch(text, -1) {
		query := found[1] + found[2]
		if count := len(m.Find(query)); count != 1 {
			problems = append(problems, fmt.Sprintf("%s: %q finds %d topics, want 1", file, "devctl docs "+query, count))
		}
	}

	if top, _, _ := strings.Cut(file, "/"); slices.Contains(shipped, top) || file == "Pulumi.yaml" {
		for _, found := range namedPage.FindAllStringSubmatch(text, -1) {
			problems = append(problems, fmt.Sprintf(`%s: an installed devctl has no file %s: name "devctl docs PAGE" instead`, file, found[1]))
		}
	}
	return problems
}
