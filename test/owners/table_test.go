package main

import (
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

const root checkout = "../.."

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func read(file string) string { return string(must(os.ReadFile(path.Join(string(root), file)))) }

func TestEachFolderHasAnOwner(t *testing.T) {
	t.Parallel()
	var lacking []string
	for _, file := range must(root.files()) {
		if _, owned := ownerOf(file); !owned && !isManual(file) {
			lacking = append(lacking, folderOf(file))
		}
	}
	if len(lacking) > 0 {
		t.Errorf("add these folders to test/owners/table.go, with the tests that cover them: %q", sorted(lacking))
	}
}

func TestTheTableNamesWhatExists(t *testing.T) {
	t.Parallel()
	files := must(root.files())
	p := must(root.project())
	servers := read(p.declared[strings.Fields(chains)[0]])
	steps := slices.Collect(maps.Keys(stepNeeds))
	var patterns []string
	for _, o := range owners {
		for pattern := range strings.FieldsSeq(o.paths) {
			if !slices.ContainsFunc(files, func(file string) bool { return matches(pattern, file) }) {
				t.Errorf("no file matches %s", pattern)
			}
			if slices.Contains(patterns, pattern) {
				t.Errorf("%s has two owners", pattern)
			}
			patterns = append(patterns, pattern)
		}
		for name := range strings.FieldsSeq(o.tests + " " + o.repeats) {
			if p.declared[name] == "" {
				t.Errorf("there is no Test%s", name)
			}
		}
		for folder := range strings.FieldsSeq(o.packages) {
			if !slices.Contains(p.packages, folder) {
				t.Errorf("%s has no tests", folder)
			}
		}
		steps = append(steps, strings.Fields(o.steps)...)
	}
	for _, step := range withNeeded(steps) {
		if !strings.Contains(servers, `tep("`+step+`", `) {
			t.Errorf("no chain has the step %s", step)
		}
	}
	if names := areas(); len(sorted(names)) != len(names) {
		t.Errorf("the owners of an area must follow each other: %q", names)
	}
}

func TestTheAreasHaveEachTestOnce(t *testing.T) {
	t.Parallel()
	p := must(root.project())
	var got []string
	for _, area := range areas() {
		c := p.ofArea(area)
		got = slices.Concat(got, c.packages, c.tests)
	}
	slices.Sort(got)
	if want := sorted(slices.AppendSeq(p.packages, maps.Keys(p.declared))); !slices.Equal(got, want) {
		t.Errorf("the areas have %q, want %q", got, want)
	}
}

var readPage = regexp.MustCompile(`(?:\.\./|root\(t\), ")(docs/[\w/.-]+|\w+\.md)`)

func TestEachPageThatAStackReadsIsKnown(t *testing.T) {
	t.Parallel()
	p := must(root.project())
	var pages []string
	for _, file := range must(root.files()) {
		inFolder := func(folder string) bool { return strings.HasPrefix(file, folder) }
		if !slices.ContainsFunc([]string{e2eFolder, rehearsalFolder, "test/program/"}, inFolder) || path.Ext(file) != ".go" {
			continue
		}
		for _, match := range readPage.FindAllStringSubmatch(read(file), -1) {
			pages = append(pages, match[1])
			if p.declared[readers[match[1]]] == "" {
				t.Errorf("%s reads %s: add its test to readers in test/owners/table.go", file, match[1])
			}
		}
	}
	if len(sorted(pages)) != len(readers) {
		t.Errorf("tests read %q, but the table has %q", pages, readers)
	}
}
