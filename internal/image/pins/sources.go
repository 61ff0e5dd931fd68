package pins

import (
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/bindmounts"
	"devctl/internal/image/dockerfile"
)

// readBuild parses a build's Dockerfile, limits its hash to what it reads, and inspects that.
func (c *Chooser) readBuild(service string, b *images.Build) (file dockerfile.File, sources images.Inspection, _ error) {
	text, err := b.Text()
	if err != nil {
		return file, sources, fmt.Errorf("read the sources of service %s: %w", service, err)
	}
	file, err = dockerfile.Parse(text, b.Target, c.Architecture, b.Args, slices.Collect(maps.Keys(b.Contexts))...)
	if err != nil { // `# syntax=` allows other languages, and Docker reports real mistakes
		c.warn("The base images of service %s depend on the machine that builds it: read its Dockerfile: %s.", service, err)
	}
	b.Counts = counted(os.DirFS(b.Context), file)
	b.Reads = file.Reads
	if sources, err = b.Inspect(); err != nil {
		return file, sources, fmt.Errorf("read the sources of service %s: %w", service, err)
	}
	return file, sources, nil
}

// checkFlaws refuses files that Git has not fetched. An offline preview only warns, because it deploys nothing. use
// says what the service does with the files.
func (c *Chooser) checkFlaws(service, use string, flaws images.Flaws) error {
	if warning := flaws.Warning(); warning != "" {
		c.warn("Service %s %s %s.", service, use, warning)
	}
	switch lack := flaws.Lack(); {
	case lack == "":
	case c.Store == nil:
		c.warn("Service %s %s %s.", service, use, lack)
	default:
		return fmt.Errorf("service %s %s %s", service, use, lack)
	}
	return nil
}

// CheckCopies is checkFlaws for the files that a service mounts.
func (c *Chooser) CheckCopies(service string, parts []images.Copy) error {
	for _, part := range parts {
		flaws, err := bindmounts.Inspect(part)
		if err != nil {
			return fmt.Errorf("read the files that service %s mounts: %w", service, err)
		}
		if err := c.checkFlaws(service, "mounts", flaws); err != nil {
			return err
		}
	}
	return nil
}

// builtFrom reports whether a running service has its image from the sources with this hash.
func builtFrom(old api.Service, sources string) bool {
	return old.Origin != nil && old.Origin.Sources == sources
}

// counted returns images.Build.Counts for a Dockerfile. devctl's own files only count if the Dockerfile names them, so
// that `COPY . .` does not turn a change of the spec into a new image.
func counted(context fs.FS, file dockerfile.File) func(name string) bool {
	// A base image can copy files with ONBUILD. Its users usually copy nothing themselves.
	everything := len(file.Reads) == 0 ||
		slices.ContainsFunc(file.Bases, func(b dockerfile.Base) bool { return strings.Contains(b.Name, "onbuild") })
	var named [][]string
	for _, pattern := range file.Reads {
		everything = everything || pattern == dockerfile.Everything || followsLink(context, pattern)
		if pattern != dockerfile.Everything {
			named = append(named, strings.Split(pattern, "/"))
		}
	}
	return func(name string) bool {
		parts := strings.Split(name, "/")
		if slices.ContainsFunc(named, func(pattern []string) bool { return overlaps(pattern, parts) }) {
			return !isReport(context, name) || slices.Contains(file.Reads, name)
		}
		return everything && !isReport(context, name) && !isSpec(context, name)
	}
}

// overlaps reports whether a path matches a pattern, is inside a match, or may lead to one.
func overlaps(pattern, parts []string) bool {
	for i := range min(len(pattern), len(parts)) {
		if matched, _ := path.Match(pattern[i], parts[i]); !matched && pattern[i] != parts[i] {
			return false
		}
	}
	return true
}

// followsLink reports whether a pattern names a symbolic link, or leads through one. Docker then copies its target.
func followsLink(context fs.FS, pattern string) bool {
	for ; pattern != "."; pattern = path.Dir(pattern) {
		names, _ := fs.Glob(context, pattern) // the pattern is valid
		for _, name := range names {
			if info, err := fs.Lstat(context, name); err == nil && info.Mode()&fs.ModeSymlink != 0 {
				return true
			}
		}
	}
	return false
}

var specName = regexp.MustCompile(`^(Pulumi\..+|devctl\.(yaml|.+\.secrets)|(docker-)?compose([.-].+)?\.ya?ml)$`)

// isSpec reports whether a file describes the stacks of a project that is in the context.
func isSpec(context fs.FS, name string) bool {
	if !specName.MatchString(path.Base(name)) {
		return false
	}
	folder := path.Dir(name)
	if path.Base(folder) == "stacks" {
		folder = path.Dir(folder)
	}
	return slices.ContainsFunc([]string{"Pulumi.yaml", "devctl.yaml"}, func(marker string) bool {
		_, err := fs.Stat(context, path.Join(folder, marker))
		return err == nil
	})
}

var (
	// previewStart matches a preview as Markdown or JSON.
	previewStart = regexp.MustCompile(`^(<!--.*-->\s*)?### devctl preview of stack |^\{\s*"format": \d+,\s*"stack": "[^"]+",\s*"provider": `)
	// planStart matches a saved plan.
	planStart = regexp.MustCompile(`^\{\s*"format": "devctl-plan"`)
)

// isReport reports whether a file is a saved plan, or a preview at the top of the context. An empty file there may become a
// preview: the shell creates it before devctl starts.
func isReport(context fs.FS, name string) bool {
	if info, err := fs.Lstat(context, name); err != nil || !info.Mode().IsRegular() {
		return false
	}
	file, err := context.Open(name)
	if err != nil {
		return false
	}
	defer file.Close()
	start, err := io.ReadAll(io.LimitReader(file, 256))
	if err != nil {
		return false
	}

	atTop := !strings.Contains(name, "/")
	mayBecomePreview := len(start) == 0 && slices.Contains([]string{".md", ".json", ".plan"}, path.Ext(name))
	return planStart.Match(start) || atTop && (mayBecomePreview || previewStart.Match(start))
}
