package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"debug/buildinfo"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime/debug"
	"slices"
	"strings"

	"devctl/images"
	"devctl/internal/base/child"
	"devctl/internal/base/version"
	"devctl/internal/image/bundle"
)

const (
	standardLibrary = "std"     // its name in package URLs
	unreleased      = "(devel)" // the version of modules in this repository
)

// debianPackage matches a package in dpkg's list: its name, architecture and version.
var debianPackage = regexp.MustCompile(`(?m)^Package: (.+)\n(?:.+\n)*?Architecture: (.+)\n(?:.+\n)*?Version: (.+)\n`)

// contents is what an archive contains: programs and images, and the Go modules and Debian packages in them.
type contents struct {
	files   []component
	links   []dependency
	modules map[string]component // by package URL
}

// The types of a CycloneDX document, with the few fields that we use.
type (
	component struct {
		Type    string `json:"type"`
		Ref     string `json:"bom-ref"`
		Name    string `json:"name"`
		Version string `json:"version"`
		Hashes  []hash `json:"hashes,omitempty"`
		URL     string `json:"purl,omitempty"`
	}
	hash struct {
		Algorithm string `json:"alg"`
		Content   string `json:"content"`
	}
	dependency struct {
		Ref       string   `json:"ref"`
		DependsOn []string `json:"dependsOn"`
	}
)

func sha256Of(data []byte) []hash {
	sum := sha256.Sum256(data)
	return []hash{{"SHA-256", hex.EncodeToString(sum[:])}}
}

// link records a program or an image, and what is in it.
func (c *contents) link(file component, modules []component) {
	c.files = append(c.files, file)
	links := dependency{Ref: file.Ref}
	for _, module := range modules {
		module.Type, module.Ref = "library", module.URL
		c.modules[module.URL] = module
		links.DependsOn = append(links.DependsOn, module.URL)
	}
	slices.Sort(links.DependsOn)
	c.links = append(c.links, links)
}

// addProgram records a program and the modules that are linked into it.
func (c *contents) addProgram(name string, program []byte) error {
	info, err := buildinfo.Read(bytes.NewReader(program))
	if err != nil {
		return fmt.Errorf("read what is linked into %s: %w", name, err)
	}
	file := component{Type: "application", Ref: name, Name: name, Version: version.Version, Hashes: sha256Of(program)}
	if info.Main.Version != unreleased {
		file.Version = info.Main.Version
	}
	var modules []component
	for _, module := range append(info.Deps, &info.Main, &debug.Module{Path: standardLibrary, Version: strings.TrimPrefix(info.GoVersion, "go")}) {
		if module.Replace != nil {
			module = module.Replace
		}
		if module.Version != unreleased {
			id := "pkg:golang/" + module.Path + "@" + strings.ReplaceAll(module.Version, "+", "%2B")
			modules = append(modules, component{Name: module.Path, Version: module.Version, URL: id})
		}
	}
	c.link(file, modules)
	return nil
}

// browserLibraries are the folders of the JavaScript libraries that the programs contain. Each has the name of its npm package.
var browserLibraries = []string{"internal/base/uplot", "internal/console/web/static/lib/htm", "internal/console/web/static/lib/preact"}

// addConsole records the console and its libraries, in the versions that the repository pins.
func (c *contents) addConsole(repository fs.FS) error {
	var pinned struct{ Dependencies map[string]string }
	text, err := fs.ReadFile(repository, "tools/package.json")
	if err == nil {
		err = json.Unmarshal(text, &pinned)
	}
	if err != nil {
		return fmt.Errorf("read the versions of the console's libraries: %w", err)
	}
	var libraries []component
	for _, dir := range browserLibraries {
		name := filepath.Base(dir)
		libraries = append(libraries, component{Name: name, Version: pinned.Dependencies[name], URL: "pkg:npm/" + name + "@" + pinned.Dependencies[name]})
	}
	c.link(component{Type: "application", Ref: "console", Name: "console", Version: version.Version}, libraries)
	return nil
}

// addImages records the images in a folder and their Debian packages.
func (c *contents) addImages(folder fs.FS) error {
	all, err := bundle.Shipped(folder)
	if err != nil {
		return err
	}
	for _, image := range all {
		list, err := packagesOf(folder, image)
		if err != nil {
			return fmt.Errorf("list the packages of image %s: %w", image.RepoTags[0], err)
		}
		var packages []component
		name, tag, _ := strings.Cut(image.RepoTags[0], ":")
		suite := images.ReleaseOf(path.Base(name))
		for _, found := range debianPackage.FindAllSubmatch(list, -1) {
			p := component{Name: string(found[1]), Version: string(found[3])}
			p.URL = fmt.Sprintf("pkg:deb/debian/%s@%s?arch=%s&distro=%s", p.Name, url.QueryEscape(p.Version), found[2], suite)
			packages = append(packages, p)
		}
		config, err := fs.ReadFile(folder, image.Config) // contains the hashes of the layers
		if err != nil {
			return err
		}
		c.link(component{Type: "container", Ref: image.RepoTags[0], Name: name, Version: tag, Hashes: sha256Of(config)}, packages)
	}
	return nil
}

// bom returns the contents as a CycloneDX document.
func (c *contents) bom() ([]byte, error) {
	components := slices.Clone(c.files)
	for _, id := range slices.Sorted(maps.Keys(c.modules)) {
		components = append(components, c.modules[id])
	}
	return json.MarshalIndent(map[string]any{
		"bomFormat": "CycloneDX", "specVersion": "1.6", "components": components, "dependencies": c.links,
	}, "", " ")
}

var (
	licenceFile = regexp.MustCompile(`^(LICEN[CS]E|Licen[cs]e|COPYING|COPYRIGHT|NOTICE|PATENTS)`)
	upperCase   = regexp.MustCompile(`[A-Z]`)
)

// licences returns the licence files of this project, of Go and of all libraries. It includes equal texts once,
// with the names of all their files.
func (c *contents) licences() ([]byte, error) {
	out, err := child.Output(context.Background(), "go", "env", "GOROOT", "GOMODCACHE")
	if err != nil {
		return nil, fmt.Errorf("find the source of the linked modules: %w", err)
	}
	goRoot, cache, _ := strings.Cut(strings.TrimSpace(out), "\n")
	files := map[string][]string{} // names by text
	read := func(name, path string) error {
		text, err := os.ReadFile(path)
		files[string(text)] = append(files[string(text)], name)
		return err
	}
	if err := errors.Join(read("devctl/LICENSE", "LICENSE"), read("go/LICENSE", filepath.Join(goRoot, "LICENSE")), read("go/PATENTS", filepath.Join(goRoot, "PATENTS"))); err != nil {
		return nil, err
	}
	for _, dir := range browserLibraries {
		if err := read(filepath.Base(dir)+"/LICENSE", filepath.Join(dir, "LICENSE")); err != nil {
			return nil, err
		}
	}
	var text strings.Builder
	text.WriteString("The images contain Debian packages. Their licences are in /usr/share/doc in each image, and their source code is at\nhttps://snapshot.debian.org.\n")
	for _, id := range slices.Sorted(maps.Keys(c.modules)) {
		module := c.modules[id]
		if module.Name == standardLibrary || !strings.HasPrefix(id, "pkg:golang/") {
			continue
		}
		name := module.Name + "@" + module.Version
		// In the cache, ! and the lower-case letter replace an upper-case letter.
		dir := filepath.Join(cache, upperCase.ReplaceAllStringFunc(name, func(letter string) string { return "!" + strings.ToLower(letter) }))
		found := false
		err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() || !licenceFile.MatchString(entry.Name()) {
				return err
			}
			found = true
			return read(name+strings.TrimPrefix(path, dir), path)
		})
		if err != nil {
			return nil, fmt.Errorf("read the licence of %s: %w", name, err)
		}
		if !found {
			fmt.Fprintf(&text, "%s has no licence file.\n", name)
		}
	}
	texts := slices.SortedFunc(maps.Keys(files), func(a, b string) int { return strings.Compare(files[a][0], files[b][0]) })
	for _, licence := range texts {
		fmt.Fprintf(&text, "\n%s\n%s\n\n%s\n", strings.Repeat("=", 80), strings.Join(files[licence], "\n"), strings.Trim(licence, "\n"))
	}
	return []byte(text.String()), nil
}
