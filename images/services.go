package images

import (
	"cmp"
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

// Service is the image of one of the stack's own services.
type Service struct {
	Stack string
	Name  string // of the service
	Ref   string // its name on the nodes, see ServiceRef
	From  string // the image to use, if it is not built
	Build *Build
}

// Build says how to build an image.
type Build struct {
	Context    string // folder
	Dockerfile string // path
	Inline     string // the Dockerfile itself, if there is no file
	Target     string // stage; empty means the last one
	Args       map[string]string
}

// ServicesRepository is the start of the names of all images of the stack's own services.
const ServicesRepository = "localhost/devctl-services/"

// ServiceRef returns the name of a service's image on the nodes. name is the service that it is built for, or the last part
// of its own name. content is a hash of the image or of its sources.
func ServiceRef(name, content string) string {
	return ServicesRepository + strings.ToLower(name) + ":" + strings.TrimPrefix(content, "sha256:")[:12]
}

// Stale reports whether the sources of a built image are no longer those that gave it its name.
func (s Service) Stale() bool {
	content, err := s.Build.Hash()
	_, version, _ := strings.Cut(s.Ref, ":")
	return err != nil || !strings.HasPrefix(content, version)
}

// Hash returns a hash of everything that the image is built from, except its parent. Files that .dockerignore names do
// not count.
func (b Build) Hash() (string, error) {
	total := sha256.New()
	fmt.Fprintf(total, "%q %q\n", b.Target, b.Inline)
	for _, name := range slices.Sorted(maps.Keys(b.Args)) {
		fmt.Fprintf(total, "%q %q\n", name, b.Args[name])
	}
	if b.Inline == "" {
		if err := hashFile(total, "Dockerfile", b.Dockerfile, 0); err != nil {
			return "", err
		}
	}
	ignored, err := b.ignored()
	if err != nil {
		return "", err
	}
	root, err := filepath.EvalSymlinks(b.Context) // WalkDir does not follow a link
	if err != nil {
		return "", err
	}
	err = filepath.WalkDir(root, func(path string, entry fs.DirEntry, unreadable error) error {
		name, err := filepath.Rel(root, path)
		if err != nil || name == "." {
			return cmp.Or(err, unreadable)
		}
		skip, err := ignored.MatchesOrParentMatches(name)
		switch {
		case err != nil:
			return err
		case skip && entry.IsDir() && !ignored.Exclusions(): // otherwise a later pattern may include something in it
			return filepath.SkipDir
		case skip: // it need not be readable, as the data of a database next to the sources
			return nil
		case unreadable != nil:
			return unreadable
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		if info.Mode()&fs.ModeSymlink != 0 {
			target, err := os.Readlink(path)
			fmt.Fprintf(total, "%q -> %q\n", name, target)
			return err
		}
		if !info.Mode().IsRegular() {
			fmt.Fprintf(total, "%q %v\n", name, info.Mode())
			return nil
		}
		return hashFile(total, name, path, info.Mode().Perm())
	})
	return hex.EncodeToString(total.Sum(nil)), err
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

func hashFile(total io.Writer, name, path string, mode fs.FileMode) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	sum := sha256.New()
	if _, err := io.Copy(sum, file); err != nil {
		return err
	}
	fmt.Fprintf(total, "%q %o %x\n", name, mode, sum.Sum(nil))
	return nil
}
