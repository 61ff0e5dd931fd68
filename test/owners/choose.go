package main

import (
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
)

// choice is some slow tests, and why they run.
type choice struct {
	reason   string
	area     string
	packages []string
	tests    []string
	steps    []string
}

// ofArea returns all tests of an area, with its repeats.
func (p project) ofArea(area string) choice {
	c := choice{area: area}
	for _, folder := range p.packages {
		o, owned := ownerOf(folder + "/doc.go")
		if o.area == area || !owned && area == restArea {
			c.packages = append(c.packages, folder)
		}
	}
	for name := range p.declared {
		if p.areaOfTest(name) == area {
			c.tests = append(c.tests, name)
		}
	}
	return c
}

// ofChanges returns one choice for each reason. It skips changed tests if their package has changed too.
func (p project) ofChanges(files []string) (out []choice) {
	for _, file := range files {
		hasChangedCode := slices.ContainsFunc(files, func(other string) bool {
			return folderOf(other) == folderOf(file) && !isTestFile(other) && !isManual(other)
		})
		if isTestFile(file) && hasChangedCode && slices.Contains(p.packages, folderOf(file)) {
			continue
		}
		c := p.ofFile(file)
		if !slices.ContainsFunc(out, func(earlier choice) bool { return earlier.reason == c.reason }) {
			out = append(out, c)
		}
	}
	return out
}

func (p project) ofFile(file string) choice {
	declared := p.testsIn(file)
	switch {
	case readers[file] != "":
		reader := readers[file]
		return choice{reason: file + " is read by a test", area: p.areaOfTest(reader), tests: []string{reader}}
	case isManual(file):
		return choice{reason: "the manual has changed"}
	case len(declared) > 0:
		return p.ofDeclared(file, declared)
	}
	folder := folderOf(file)
	o, owned := ownerOf(file)
	c := choice{area: o.area}
	if slices.Contains(p.packages, folder) {
		c.packages = []string{folder}
	}
	switch {
	case !owned:
		c.area = restArea
		c.reason = folder + " has no owner in test/owners/table.go"
		return c
	case isTestFile(file) && folder != e2eFolder && folder != rehearsalFolder:
		c.reason = "the tests of " + folder + " have changed"
		return c
	}
	c.reason = folder + " has changed"
	if ofFolder, _ := ownerOf(folder + "/doc.go"); ofFolder != o || folder == "." {
		c.reason = file + " has changed"
	}
	c.packages = sorted(append(c.packages, strings.Fields(o.packages)...))
	c.tests = strings.Fields(o.tests)
	c.steps = strings.Fields(o.steps)
	return c
}

// ofDeclared returns the tests in a changed file, except those that only a soak runs.
func (p project) ofDeclared(file string, declared []string) choice {
	area := p.areaOfTest(declared[0])
	tests := slices.DeleteFunc(declared, func(name string) bool {
		return slices.Contains(repeats(), name) || p.areaOfTest(name) == kernelArea
	})
	return choice{reason: file + " has changed", area: area, tests: tests}
}

func repeats() (names []string) {
	for _, o := range owners {
		names = append(names, strings.Fields(o.repeats)...)
	}
	return names
}

// pagesOf returns the pages of the manual that a test reads.
func pagesOf(test string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(readers)), func(page string) bool { return readers[page] != test })
}

func (c choice) isEmpty() bool { return len(c.packages)+len(c.tests)+len(c.steps) == 0 }

// String says what was chosen, and why.
func (c choice) String() string {
	var parts []string
	if len(c.packages) > 0 {
		parts = append(parts, "the long tests of "+strings.Join(c.packages, ", "))
	}
	if len(c.tests) > 0 {
		parts = append(parts, "Test"+strings.Join(c.tests, ", Test"))
	}
	if len(c.steps) > 0 {
		parts = append(parts, "TestServers -steps "+strings.Join(withNeeded(c.steps), ","))
	}
	if c.isEmpty() {
		parts = append(parts, "the quick tests are enough")
	}
	return c.reason + ":\n  " + strings.Join(parts, "\n  ")
}

// withNeeded returns the steps, and all that they need.
func withNeeded(steps []string) (all []string) {
	for _, step := range steps {
		all = append(all, step)
		all = append(all, withNeeded(strings.Fields(stepNeeds[step]))...)
	}
	return sorted(all)
}

// chosenAreas returns the areas that have something to run.
func chosenAreas(choices []choice) []string {
	return slices.DeleteFunc(areas(), func(area string) bool {
		return !slices.ContainsFunc(choices, func(c choice) bool { return c.area == area && !c.isEmpty() })
	})
}

// writePlan writes a line for each sort of test: the sort, and then its names. scripts/test runs them in this order.
func (p project) writePlan(w io.Writer, choices ...choice) {
	bySort := map[string][]string{}
	for _, c := range choices {
		for _, folder := range c.packages {
			bySort["packages"] = append(bySort["packages"], path.Join("devctl", folder))
		}
		for _, name := range c.tests {
			sort := path.Base(path.Dir(p.declared[name]))
			bySort[sort] = append(bySort[sort], name)
		}
		bySort["steps"] = append(bySort["steps"], withNeeded(c.steps)...)
	}
	isMissing := func(chain string) bool { return !slices.Contains(bySort["rehearsal"], chain) }
	if !slices.ContainsFunc(strings.Fields(chains), isMissing) {
		delete(bySort, "steps")
	}
	for _, sort := range []string{"packages", "e2e", "rehearsal", "steps"} {
		if names := sorted(bySort[sort]); len(names) > 0 {
			fmt.Fprintln(w, sort, strings.Join(names, " "))
		}
	}
}
