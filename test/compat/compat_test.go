// Package compat checks that programs written for the last release keep working. It describes what this checkout offers,
// and compares that with the release's description in testdata. See docs/reference/compatibility.md.
package compat

import (
	"flag"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/internal/base/version"
	"devctl/test/program"
)

var (
	record = flag.Bool("record", false, "write the description of the last release")
	from   = flag.String("from", "../..", "checkout of the release to record, with its bin/devctl")
)

// surface is all that programs can use of one version.
type surface struct {
	lists map[string]list // by file name
	goAPI string          // see declarations
}

const goFile = "go.txt"

func describe(t *testing.T, checkout, devctl string) surface {
	t.Helper()
	code, commands := loadSource(t, checkout), readCommands(t, devctl)
	return surface{
		lists: map[string]list{
			"commands.txt": listCommands(commands),
			"output.txt":   code.listOutput(t, commands),
			"routes.txt":   code.listRoutes(),
			"spec.txt":     listSpec(t, devctl),
			"compose.txt":  code.listCompose(),
		},
		goAPI: declarations(code.packages, promisedNames(t).has),
	}
}

func (s surface) write(t *testing.T, dir string) {
	t.Helper()
	check(t, os.Mkdir(dir, 0o755)) // a release never changes
	check(t, os.WriteFile(filepath.Join(dir, goFile), []byte(s.goAPI), 0o644))
	for file, l := range s.lists {
		check(t, os.WriteFile(filepath.Join(dir, file), []byte(l.String()), 0o644))
	}
}

func TestLastRelease(t *testing.T) {
	t.Parallel()
	recorded := filepath.Join("testdata", version.LastCommit)
	if *record {
		devctl, err := filepath.Abs(filepath.Join(*from, "bin", "devctl"))
		check(t, err)
		describe(t, *from, devctl).write(t, recorded)
		return
	}

	now := describe(t, "../..", program.Built(t, "devctl"))
	changes := goChanges(t, read(t, recorded, goFile), now.goAPI)
	for file, l := range now.lists {
		changes = append(changes, parseList(read(t, recorded, file)).brokenBy(l)...)
	}

	accepted := acceptedChanges(t)
	for change, file := range accepted {
		if !slices.Contains(changes, change) {
			t.Errorf("%s lists a change that does not exist: %s", file, change)
		}
	}

	breaks := slices.DeleteFunc(changes, func(change string) bool { return accepted[change] != "" })
	slices.Sort(breaks)
	if len(breaks) > 0 {
		t.Errorf("these changes can break programs written for the last release:\n%s\n"+
			"next: run `make devctl` if bin/devctl is old. To accept a deliberate change, "+
			"copy its lines to a new file testdata/accepted/NAME.txt, below a line `# REASON`", strings.Join(breaks, "\n"))
	}
}

// acceptedChanges returns the deliberate changes, each with the file that gives its reason.
func acceptedChanges(t *testing.T) map[string]string {
	t.Helper()
	files, err := filepath.Glob("testdata/accepted/*.txt")
	check(t, err)

	accepted := map[string]string{}
	for _, file := range files {
		text := read(t, file)
		if !strings.HasPrefix(text, "# ") {
			t.Errorf("%s must start with a line `# REASON`", file)
		}
		for line := range strings.Lines(text) {
			if change := strings.TrimSpace(line); change != "" && !strings.HasPrefix(change, "#") {
				accepted[change] = file
			}
		}
	}
	return accepted
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(path...))
	check(t, err)
	return string(text)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
