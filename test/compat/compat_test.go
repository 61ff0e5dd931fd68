// Package compat checks that programs written for a release keep working. It describes what this checkout offers, and
// compares that with the descriptions of the releases in testdata. See docs/reference/compatibility.md.
package compat

import (
	"flag"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/test/program"
)

var (
	record = flag.String("record", "", "write testdata/NAME for a release")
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
		goAPI: declarations(code.packages),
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

func TestReleases(t *testing.T) {
	t.Parallel()
	if *record != "" {
		devctl, err := filepath.Abs(filepath.Join(*from, "bin", "devctl"))
		check(t, err)
		describe(t, *from, devctl).write(t, filepath.Join("testdata", *record))
		return
	}
	now := describe(t, "../..", program.Built(t, "devctl"))
	releases, err := os.ReadDir("testdata")
	check(t, err)
	found := map[string]bool{}
	for _, release := range releases {
		if !release.IsDir() {
			continue
		}
		changes := goChanges(t, read(t, release.Name(), goFile), now.goAPI)
		for file, l := range now.lists {
			changes = append(changes, parseList(read(t, release.Name(), file)).brokenBy(l)...)
		}
		for _, change := range changes {
			found[release.Name()+": "+change] = true
		}
	}
	for line := range strings.SplitSeq(read(t, "accepted.txt"), "\n") {
		if line != "" && line[0] != '#' && !found[line] {
			t.Errorf("testdata/accepted.txt lists a change that does not exist: %s", line)
		}
		delete(found, line)
	}
	if len(found) > 0 {
		t.Errorf("these changes break programs written for a release:\n%s\nnext: run `make devctl` if bin/devctl is old; otherwise see docs/reference/compatibility.md",
			strings.Join(slices.Sorted(maps.Keys(found)), "\n"))
	}
}

func read(t *testing.T, path ...string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", filepath.Join(path...)))
	check(t, err)
	return string(text)
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
