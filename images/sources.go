package images

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

// Text returns the Dockerfile.
func (b Build) Text() (string, error) {
	if b.Inline != "" {
		return b.Inline, nil
	}
	text, err := os.ReadFile(b.Dockerfile)
	return string(text), err
}

// Hash returns a hash of everything that the image is built from, except its bases. It is the same for all checkouts of a commit:
// .git does not count, and of a file's mode only whether it is a program. Files that .dockerignore names do not count either.
func (b Build) Hash() (string, error) {
	head, sources, err := b.read(nil)
	return hash(head, sources), err
}

// Inspection is what the sources of a build are like.
type Inspection struct {
	Flaws
	Hash string
}

// Inspect is Hash that also looks for flaws.
func (b Build) Inspect() (found Inspection, _ error) {
	found.Git = b.Private.Git
	head, sources, err := b.read(found.Check)
	found.Hash = hash(head, sources)
	return found, err
}

func (b Build) counts(name string) bool { return !inGit(name) && (b.Counts == nil || b.Counts(name)) }

// visitor gets the name of a file in the context, and its real path.
type visitor func(name, path string, info fs.FileInfo) error

const usualUmask = 0o022

// checkedOut returns the mode that Git gives to a file or a folder under the usual umask.
func checkedOut(mode fs.FileMode) fs.FileMode {
	if mode&0o100 != 0 {
		return mode.Type() | 0o777&^usualUmask
	}
	return mode.Type() | 0o666&^usualUmask
}

func inGit(name string) bool { return slices.Contains(strings.Split(name, "/"), ".git") }

// source is a file, a folder or a link in the context of a build.
type source struct {
	name    string
	mode    fs.FileMode
	content string // the hash of a file, or the target of a link
}

// read describes the settings of a build, and its context. check may be nil.
func (b Build) read(check visitor) (head string, sources []source, err error) {
	head = fmt.Sprintf("%q %q\n", b.Target, b.Inline) + b.describeInputs()
	for _, name := range slices.Sorted(maps.Keys(b.Args)) {
		head += fmt.Sprintf("%q %q\n", name, b.Args[name])
	}
	if b.Inline == "" {
		sum, err := hashFile(b.Dockerfile)
		if err != nil {
			return "", nil, err
		}
		head += `"Dockerfile" 0 ` + sum + "\n"
	}
	err = b.walk(func(name, path string, info fs.FileInfo) (err error) {
		s := source{name: name, mode: info.Mode()}
		switch skip := !b.counts(name); {
		case skip && info.IsDir():
			return filepath.SkipDir
		case skip:
			return nil
		case s.mode.IsRegular():
			s.content, err = hashFile(path)
		case s.mode&fs.ModeSymlink != 0:
			s.content, err = os.Readlink(path)
		}
		sources = append(sources, s)
		if err == nil && check != nil {
			err = check(name, path, info)
		}
		return err
	})
	return head, sources, err
}

func hash(head string, sources []source) string {
	total := sha256.New()
	fmt.Fprint(total, head)
	for _, s := range sources {
		switch {
		case s.mode.IsRegular():
			fmt.Fprintf(total, "%q %o %s\n", s.name, checkedOut(s.mode).Perm(), s.content)
		case s.mode&fs.ModeSymlink != 0:
			fmt.Fprintf(total, "%q -> %q\n", s.name, s.content)
		default:
			fmt.Fprintf(total, "%q %v\n", s.name, checkedOut(s.mode))
		}
	}
	return hex.EncodeToString(total.Sum(nil))
}

func hashFile(path string) (string, error) {
	file, err := os.Open(path)
	if err != nil {
		return "", err
	}
	defer file.Close()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return hex.EncodeToString(sum.Sum(nil)), err
}

// Copy copies the context into a new folder, with the modes that Hash assumes. Docker puts these modes into the image.
func (b Build) Copy(ctx context.Context, folder string) error {
	if err := makeFolder(folder); err != nil {
		return err
	}
	return b.walk(func(name, path string, info fs.FileInfo) error {
		to := filepath.Join(folder, name)
		switch err := cmp.Or(ctx.Err(), makeFolder(filepath.Dir(to))); { // an ignored folder may contain an exception
		case err != nil:
			return err
		case path == filepath.Dir(folder): // the context contains the folder for temporary files
			return filepath.SkipDir
		case info.IsDir():
			return makeFolder(to)
		case info.Mode().IsRegular():
			return copyFile(to, path, info)
		case info.Mode()&fs.ModeSymlink != 0:
			target, err := os.Readlink(path)
			return cmp.Or(err, os.Symlink(target, to))
		}
		return nil
	})
}

// makeFolder is os.MkdirAll without the umask.
func makeFolder(path string) error {
	if _, err := os.Stat(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return cmp.Or(makeFolder(filepath.Dir(path)), os.Mkdir(path, 0o700), os.Chmod(path, 0o777&^usualUmask))
}

func copyFile(to, from string, info fs.FileInfo) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return cmp.Or(err, out.Chmod(checkedOut(info.Mode())), out.Close(), os.Chtimes(to, info.ModTime(), info.ModTime()))
}

// walk visits everything in the context that is neither hidden, nor private, nor in .dockerignore.
func (b Build) walk(visit visitor) error {
	ignored, err := b.ignored()
	if err != nil {
		return err
	}
	root, err := filepath.EvalSymlinks(b.Context) // WalkDir does not follow a link
	if err != nil {
		return err
	}
	hidden := b.hiddenPaths()

	return filepath.WalkDir(root, func(path string, entry fs.DirEntry, unreadable error) error {
		name, err := filepath.Rel(root, path)
		if err != nil || name == "." {
			return cmp.Or(err, unreadable)
		}

		switch skip, err := ignored.MatchesOrParentMatches(name); {
		case err != nil:
			return err
		case skip && entry.IsDir() && !ignored.Exclusions(): // otherwise a later pattern may include something in it
			return filepath.SkipDir
		case skip, slices.Contains(hidden, path): // it need not be readable, as the data of a database next to the sources
			return nil
		}

		private, err := b.Private.Has(path, entry)
		if private && err == nil && (!b.asksFor(root, path) || IsAccessFile(path, entry)) {
			return skipAll(entry)
		}

		info, statErr := entry.Info()
		if err := cmp.Or(err, unreadable, statErr); err != nil {
			return err
		}
		return visit(name, path, b.Private.AsCommitted(path, info))
	})
}

// skipAll leaves out a file, or a folder with its content.
func skipAll(entry fs.DirEntry) error {
	if entry.IsDir() {
		return filepath.SkipDir
	}
	return nil
}

// asksFor reports whether the Dockerfile names a file, a link to it, or a file in a folder. root is the context's real path.
func (b Build) asksFor(root, path string) bool {
	for _, read := range b.Reads {
		named := filepath.Join(root, read)
		target, _ := filepath.EvalSymlinks(named) // a pattern has none
		if named == path || target == path || strings.HasPrefix(named, path+"/") {
			return true
		}
	}
	return false
}

// ignored returns the patterns of the context's .dockerignore.
func (b Build) ignored() (*patternmatcher.PatternMatcher, error) {
	file, err := os.Open(b.Dockerfile + ".dockerignore") // Docker prefers it
	if b.Dockerfile == "" || errors.Is(err, fs.ErrNotExist) {
		file, err = os.Open(filepath.Join(b.Context, ".dockerignore"))
	}
	if errors.Is(err, fs.ErrNotExist) {
		return patternmatcher.New(nil)
	}
	if err != nil {
		return nil, err
	}
	defer file.Close()
	patterns, err := ignorefile.ReadAll(file)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", file.Name(), err)
	}
	return patternmatcher.New(patterns)
}
