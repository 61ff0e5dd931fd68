package main

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
)

// The folders of the tests that need stacks.
const (
	e2eFolder       = "test/e2e"
	rehearsalFolder = "test/rehearsal"
)

// project is what the choice must know about a checkout.
type project struct {
	packages []string          // folders with tests that need no stack
	declared map[string]string // the file of each test with a stack
}

var testFunction = regexp.MustCompile(`(?m)^func Test(\w+)\(t \*testing\.T\)`)

func readProject(root fs.FS, files []string) (project, error) {
	p := project{declared: map[string]string{}}
	for _, file := range files {
		folder := path.Dir(file)
		if !strings.HasSuffix(file, "_test.go") || folder != folderOf(file) {
			continue
		}
		if folder != e2eFolder && folder != rehearsalFolder {
			p.packages = append(p.packages, folder)
			continue
		}
		text, err := fs.ReadFile(root, file)
		if err != nil {
			return p, fmt.Errorf("list the tests: %w", err)
		}
		for _, match := range testFunction.FindAllSubmatch(text, -1) {
			p.declared[string(match[1])] = file
		}
	}
	p.packages = sorted(p.packages)
	return p, nil
}

// areaOfTest returns the area of the first owner that names a test.
func (p project) areaOfTest(name string) string {
	for _, o := range owners {
		if slices.Contains(strings.Fields(o.tests+" "+o.repeats), name) {
			return o.area
		}
	}
	switch {
	case strings.HasPrefix(name, "Kernel"):
		return kernelArea
	case path.Dir(p.declared[name]) == rehearsalFolder:
		return cloudsArea
	}
	return restArea
}

// testsIn returns the tests with a stack that a file declares.
func (p project) testsIn(file string) (names []string) {
	for name, declaredIn := range p.declared {
		if declaredIn == file {
			names = append(names, name)
		}
	}
	return sorted(names)
}

// checkout is the folder of a git repository.
type checkout string

// git returns the words of a command's output, which null bytes or a final newline end.
func (c checkout) git(args ...string) ([]string, error) {
	var complaint strings.Builder
	cmd := exec.Command("git", args...)
	cmd.Dir = string(c)
	cmd.Stderr = &complaint
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("git %s: %w: %s", strings.Join(args, " "), err, strings.TrimSpace(complaint.String()))
	}
	return strings.FieldsFunc(string(out), func(r rune) bool { return r == 0 || r == '\n' }), nil
}

// files returns all files that exist and are not ignored, whether they are committed or not.
func (c checkout) files() ([]string, error) {
	all, err := c.git("ls-files", "-z", "--cached", "--others", "--exclude-standard")
	return slices.DeleteFunc(all, func(file string) bool {
		_, err := os.Lstat(path.Join(string(c), file))
		return err != nil
	}), err
}

// changed returns the files that differ from where the branch has left base. A moved file has both of its names.
func (c checkout) changed(base string) ([]string, error) {
	fork, err := c.git("merge-base", "--end-of-options", base, "HEAD")
	if err != nil {
		return nil, fmt.Errorf("compare with %s: %w\nnext: name a branch or a commit with BASE=", base, err)
	}
	tracked, err := c.git("diff", "-z", "--name-only", "--no-renames", fork[0])
	if err != nil {
		return nil, err
	}
	added, err := c.git("ls-files", "-z", "--others", "--exclude-standard")
	return sorted(append(tracked, added...)), err
}

func sorted(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }
