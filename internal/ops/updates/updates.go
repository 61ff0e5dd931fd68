// Package updates finds the newest versions of what machines run: Debian packages in images, and Fedora CoreOS.
package updates

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"time"

	deb "github.com/knqyf263/go-deb-version"
	"github.com/ulikunitz/xz"
	"golang.org/x/sync/errgroup"

	"devctl/internal/base/arch"
	"devctl/internal/base/downloads"
)

// timeout is for ten megabytes, maybe over a slow line.
const timeout = 5 * time.Minute

// streamTimeout is short, because `stack init` asks too, maybe behind a firewall that drops packets.
const streamTimeout = 20 * time.Second

// Servers are the addresses to ask.
type Servers struct {
	Debian string // a mirror
	Fedora string // has the descriptions of Fedora CoreOS' streams
}

// Public returns the projects' own servers.
func Public() Servers {
	return Servers{Debian: "https://deb.debian.org", Fedora: "https://builds.coreos.fedoraproject.org"}
}

// indexesOf returns the parts of a Debian release that images install packages from.
func indexesOf(suite, architecture string) []string {
	index := "/main/binary-" + architecture + "/Packages.xz"
	return []string{
		"/debian/dists/" + suite + index,
		"/debian/dists/" + suite + "-updates" + index,
		"/debian-security/dists/" + suite + "-security" + index,
	}
}

// Packages returns the newest version of each source package in a Debian release. It trusts the server's certificate. When an
// image is built, apt also checks Debian's signature.
func (s Servers) Packages(ctx context.Context, suite, architecture string) (map[string]string, error) {
	indexes := indexesOf(suite, architecture)
	found := make([]map[string]string, len(indexes))
	all, ctx := errgroup.WithContext(ctx)
	for i, index := range indexes {
		all.Go(func() error {
			return get(ctx, s.Debian+index, func(r io.Reader) error {
				unpacked, err := xz.NewReader(bufio.NewReader(r))
				if err == nil {
					found[i], err = Versions(unpacked)
				}
				return err
			})
		})
	}
	if err := all.Wait(); err != nil {
		return nil, fmt.Errorf("look for newer Debian packages: %w", err)
	}
	newest := found[0]
	for _, more := range found[1:] {
		for name, version := range more {
			newest[name] = Newest(newest[name], version)
		}
	}
	return newest, nil
}

// rebuilt matches the end of the version of a package that was compiled again without a change of its source.
var rebuilt = regexp.MustCompile(`\+b\d+$`)

// Versions returns the version of each source package in a list of packages. An index of Debian and dpkg's list of
// installed packages have the same format.
func Versions(list io.Reader) (map[string]string, error) {
	versions := map[string]string{}
	fields := map[string]string{}
	end := func() {
		name, version := fields["Package"], fields["Version"]
		if source, given := fields["Source"]; given {
			of, exact, different := strings.Cut(strings.TrimSuffix(source, ")"), " (")
			if name = of; different {
				version = exact + rebuilt.FindString(version)
			}
		}
		if name != "" && version != "" {
			versions[name] = Newest(versions[name], version)
		}
		clear(fields)
	}
	lines := bufio.NewScanner(list)
	lines.Buffer(nil, 1<<20) // some packages have long lists of files or dependencies
	for lines.Scan() {
		name, value, isField := strings.Cut(lines.Text(), ": ")
		switch {
		case lines.Text() == "":
			end()
		case isField && (name == "Package" || name == "Source" || name == "Version"):
			fields[name] = value
		}
	}
	end()
	return versions, lines.Err()
}

// Newest returns the newer one of two Debian versions. Any version is newer than none or an invalid one.
func Newest(a, b string) string {
	one, errOne := deb.NewVersion(a)
	other, errOther := deb.NewVersion(b)
	if errOther != nil || errOne == nil && !one.LessThan(other) {
		return a
	}
	return b
}

// CoreOS is the newest stable release of Fedora CoreOS, by cloud and region. The region is "" if all use the same image.
type CoreOS map[string]map[string]string

// In returns the release in a region of a cloud, or "" if there is none.
func (c CoreOS) In(cloud, region string) string { return cmp.Or(c[cloud][region], c[cloud][""]) }

// CoreOS returns the newest stable release of Fedora CoreOS for an architecture.
func (s Servers) CoreOS(ctx context.Context, architecture string) (CoreOS, error) {
	if downloads.Off() && s.Fedora == Public().Fedora {
		return nil, fmt.Errorf("look for a newer Fedora CoreOS: %s is set", downloads.Variable)
	}
	ctx, cancel := context.WithTimeout(ctx, streamTimeout)
	defer cancel()

	type image struct {
		Release string `json:"release"`
	}
	var stream struct {
		Architectures map[string]struct {
			Artifacts map[string]image `json:"artifacts"` // by platform
			Images    map[string]struct {
				Regions map[string]image `json:"regions"`
			} `json:"images"`
		} `json:"architectures"`
	}
	err := get(ctx, s.Fedora+"/streams/stable.json", func(r io.Reader) error { return json.NewDecoder(r).Decode(&stream) })
	if err != nil {
		return nil, fmt.Errorf("look for a newer Fedora CoreOS: %w", err)
	}

	found := stream.Architectures[arch.Machine(architecture)]
	newest := CoreOS{}
	for cloud, image := range found.Artifacts {
		newest[cloud] = map[string]string{"": image.Release}
	}
	for cloud, images := range found.Images { // where Fedora publishes images itself, only those count
		newest[cloud] = map[string]string{}
		for region, image := range images.Regions {
			newest[cloud][region] = image.Release
		}
	}
	return newest, nil
}

// get reads a file from a server.
func get(ctx context.Context, url string, read func(io.Reader) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }()
	if answer.StatusCode != http.StatusOK {
		return fmt.Errorf("get %s: the server says %q", url, answer.Status)
	}
	if err := read(answer.Body); err != nil {
		return fmt.Errorf("read %s: %w", url, err)
	}
	return nil
}
