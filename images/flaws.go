package images

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"devctl/internal/base/gitrepo"
)

// Flaws collects the files of a build or a mount that would not work on a stack, by their names.
type Flaws struct {
	Git Git // may be nil
	// WayOut says how to do without the first of the files that Git has not fetched. It may be empty.
	WayOut string

	submodules []string // that are empty
	pointers   []string // of Git LFS
	scripts    []string // whose first line ends with a carriage return
}

// Check looks at a file or a folder. It only reads the start of small files and of scripts.
func (f *Flaws) Check(name, path string, info fs.FileInfo) error {
	if info.IsDir() {
		return f.CheckFolder(name, path)
	}
	mayRun := info.Mode()&0o100 != 0 || slices.Contains([]string{"", ".sh"}, filepath.Ext(name))
	if !info.Mode().IsRegular() || info.Size() == 0 || info.Size() >= gitrepo.MaxPointer && !mayRun {
		return nil
	}

	start := startOf(path)
	line, _, _ := bytes.Cut(start, []byte("\n"))
	isOwn := !strings.Contains(name, "node_modules/") // some packages have such scripts, and npm repairs those that it runs
	if mayRun && isOwn && bytes.HasPrefix(line, []byte("#!")) && bytes.HasSuffix(line, []byte("\r")) {
		f.scripts = append(f.scripts, name)
	}

	pointer, err := orNone(f.Git).IsPointer(path, start)
	if pointer {
		f.pointers = append(f.pointers, name)
	}
	return err
}

// CheckFolder is Check for a folder, which need not exist.
func (f *Flaws) CheckFolder(name, path string) error {
	empty, err := orNone(f.Git).IsEmptySubmodule(path)
	if empty {
		f.submodules = append(f.submodules, name)
	}
	return err
}

// startOf returns the first bytes of a file. Its real reader reports errors.
func startOf(path string) []byte {
	file, err := os.Open(path)
	if err != nil {
		return nil
	}
	defer file.Close()
	start, _ := io.ReadAll(io.LimitReader(file, 256))
	return start
}

// FirstLacking returns the name of the first file that Git has not fetched, or "".
func (f Flaws) FirstLacking() string { return cmp.Or(slices.Concat(f.submodules, f.pointers)...) }

// Lack names what Git has not fetched, and how to get it. It is empty if the files are complete.
func (f Flaws) Lack() string {
	var what, commands []string
	if len(f.submodules) > 0 {
		what = append(what, "the empty submodule "+firstOf(f.submodules))
		commands = append(commands, "`git submodule update --init --recursive`")
	}
	if len(f.pointers) > 0 {
		what = append(what, "a pointer of Git LFS in place of "+firstOf(f.pointers))
		commands = append(commands, "`git lfs pull`")
	}
	if len(what) == 0 {
		return ""
	}

	text := fmt.Sprintf("%s: run %s. For CI, write the jobs again with `devctl ci init`",
		strings.Join(what, ", and "), strings.Join(commands, " and "))
	if f.WayOut != "" {
		text += ". If the service does not need it, " + f.WayOut
	}
	return text
}

// Warning names the scripts that Linux cannot start, or is empty. A Dockerfile may still convert them.
func (f Flaws) Warning() string {
	if len(f.scripts) == 0 {
		return ""
	}
	return fmt.Sprintf("%s with Windows line endings (CRLF), so starting it fails with \"No such file or directory\": "+
		"save it with LF, and add `* text=auto eol=lf` to .gitattributes", firstOf(f.scripts))
}

func firstOf(names []string) string {
	if len(names) == 1 {
		return names[0]
	}
	return fmt.Sprintf("%s (and %d more)", names[0], len(names)-1)
}
