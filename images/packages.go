package images

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Common stands for all images of one Debian release except Etcd, as the image of a package.
const Common = "all"

// Listed returns the name of an image in Packages. A release after Debian 12 comes first, as in trixie:postgres and
// trixie:all, because two releases have no versions in common.
func (i Image) Listed() string {
	if i.Suite == Bookworm {
		return i.Name
	}
	return i.Release() + ":" + i.Name
}

// common returns the name for all images with the same release as a listed one.
func common(image string) string { return image[:strings.Index(image, ":")+1] + Common }

// in reports whether a listed image has the package.
func (p Package) in(image string) bool { return p.Image == image || p.Image == common(image) }

// Package is a Debian source package in an image.
type Package struct {
	Image string `json:"image"` // redis, node …, or Common; see Image.Listed
	Name  string `json:"package"`
	Old   string `json:"old,omitempty"` // the version before the last update
	New   string `json:"new"`
}

// Packages are the packages in a stack's images, sorted by image and name.
//
// They are part of the images' names. So newer versions build new images, and all machines that read the same list use
// the same names. A build does not ask for these versions, because Debian deletes old ones. It installs the newest
// packages.
type Packages []Package

const packagesHeader = `# Debian packages in the images of this stack: image, package, version, and the version before the last update.
# "devctl outdated --update" writes this file. Keep it in version control, next to the spec.
`

// word is a valid name or version. Versions come from a mirror, and are shown on terminals.
var word = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9.+:~-]*$`)

// ParsePackages reads the text that String returns. file is only the name in errors.
func ParsePackages(file, text string) (Packages, error) {
	var all Packages
	for i, line := range strings.Split(text, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(line, "#") {
			continue
		}
		if len(words) < 3 || len(words) > 4 || slices.ContainsFunc(words, func(w string) bool { return !word.MatchString(w) }) {
			return nil, fmt.Errorf("read %s:%d: the line must have an image, a package and one or two versions; "+
				"correct it, or delete the file and run `devctl outdated --update`", file, i+1)
		}
		p := Package{Image: words[0], Name: words[1], New: words[2]}
		if len(words) == 4 {
			p.Old = words[3]
		}
		all = append(all, p)
	}
	all.sort()
	return all, nil
}

// String returns the packages as a file with one line for each.
func (all Packages) String() string {
	var b strings.Builder
	b.WriteString(packagesHeader)
	for _, p := range all {
		fmt.Fprintln(&b, strings.Join(strings.Fields(strings.Join([]string{p.Image, p.Name, p.New, p.Old}, " ")), " "))
	}
	return b.String()
}

func (all Packages) sort() {
	slices.SortFunc(all, func(a, b Package) int { return cmp.Or(cmp.Compare(a.Image, b.Image), cmp.Compare(a.Name, b.Name)) })
}

// Join returns the packages of several images. It lists those that all images of a release have once.
func Join(lists map[string][]Package) Packages {
	count, ofRelease := map[Package]int{}, map[string]int{}
	for image, list := range lists {
		ofRelease[common(image)]++
		for _, p := range list {
			p.Image = common(image)
			count[p]++
		}
	}
	var all Packages
	for image, list := range lists {
		for _, p := range list {
			p.Image = common(image)
			switch {
			case count[p] < ofRelease[p.Image]:
				p.Image = image
				all = append(all, p)
			case !slices.Contains(all, p):
				all = append(all, p)
			}
		}
	}
	all.sort()
	return all
}

// In returns the packages in an image by name.
func (all Packages) In(image string) map[string]Package {
	found := map[string]Package{}
	for _, p := range all {
		if p.in(image) {
			found[p.Name] = p
		}
	}
	return found
}

// Since returns the packages that have another version than before. If before is empty, it returns those that the last
// update changed.
func (all Packages) Since(before Packages) Packages {
	var changed Packages
	for _, p := range all {
		if len(before) > 0 {
			p.Old = before.In(p.Image)[p.Name].New
			// Before, only some images may have had it, or each another version.
			same := func(b Package) bool { return b.Name == p.Name && common(b.Image) == common(p.Image) }
			if i := slices.IndexFunc(before, same); p.Old == "" && i >= 0 {
				p.Old = before[i].New
			}
		}
		if p.Old != "" && p.Old != p.New {
			changed = append(changed, p)
		}
	}
	return changed
}

// hash returns a hash of the versions in an image, or "" if none are known.
func (all Packages) hash(image string) string {
	var text strings.Builder
	for _, p := range all {
		if p.in(image) {
			fmt.Fprintln(&text, p.Name, p.New)
		}
	}
	if text.Len() == 0 {
		return ""
	}
	return Hash(text.String(), nil)
}
