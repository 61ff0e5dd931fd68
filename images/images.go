// Package images defines the container images of a stack: their sources and names.
//
// An image's tag is a hash of its sources, and of the versions of its packages if they were written down. An existing
// image therefore never has to be rebuilt, and two machines always use the same name. This package does not build images. Local stacks build them with Docker, and clouds use
// image bundles.
package images

import (
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/hex"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"devctl/api"
	"devctl/api/facts"
)

// The Debian releases of images.
const (
	Suite    = "trixie"   // Debian 13, for all images but one
	Bookworm = "bookworm" // Debian 12, for Redis 7.0: a later Redis writes files that neither it nor Valkey reads
)

// Etcd is the name of the one image that only runs static programs.
const Etcd = "etcd"

// Proxy is the name of the image that every node with a stack's own services needs.
const Proxy = "haproxy"

// DaemonBinary is the name of the node daemon in the folder of binaries.
const DaemonBinary = "devctld"

//go:embed */*
var sources embed.FS

// File is one file of a build context.
type File struct {
	Name string // relative to the context
	Mode int64  // permission bits
	Data []byte
}

// Image is one image to build.
type Image struct {
	Name  string // etcd, redis …
	Ref   string // its reference: localhost/devctl/etcd:0123456789ab
	Files []File // the build context, including the Containerfile, sorted by name
	// Versions is a hash of the wanted packages' versions, or "". Docker must not reuse a layer with other versions.
	Versions string
	Optional bool   // only some stacks have it
	Suite    string // its Debian release, if that is not the usual one
	Base     *Image // its parent, if it has a Suite; otherwise that is the Base of the Set
}

// Release returns the name of the image's Debian release.
func (i Image) Release() string { return cmp.Or(i.Suite, Suite) }

// Extra is an image that only some stacks have.
type Extra struct {
	Name    string
	Sources fs.FS // has a folder of this name with a Containerfile
}

// Set contains everything that a stack's machines boot and run.
type Set struct {
	// Base is the parent of the images that have no Base of their own. Its only file is a dpkg configuration. There are
	// several ways to build it.
	Base Image
	// Node is the image that local machines boot.
	Node Image
	// Services are the images that podman runs on machines, sorted by name.
	Services []Image
	// Daemon is the node daemon.
	Daemon File
	// Store is the name of the bundle with all services' images and the daemon: devctl-artifacts-0123456789ab.
	Store string
}

// services are the images that run on nodes, with the binaries that each needs from the folder of binaries.
var services = []struct {
	name     string
	binaries []string
	suite    string // as in Image
}{
	{name: Etcd, binaries: []string{"etcd", "etcdctl"}},
	{name: Proxy},
	{name: "keepalived"},
	{name: "redis", suite: Bookworm},
}

// ReleaseOf returns the Debian release of the image with this name.
func ReleaseOf(name string) string {
	for _, s := range services {
		if s.name == name && s.suite != "" {
			return s.suite
		}
	}
	return Suite
}

// OfRole are the images that the machines of a role run in every stack.
var OfRole = map[api.Role][]string{
	api.RoleMain:   {Etcd},
	api.RoleWorker: {Proxy, "keepalived"},
	api.RoleData:   {"redis"},
}

// Load reads the sources of all images. bin contains the binaries that devctl builds itself: devctld, etcd and etcdctl.
// If it is nil, the set lacks etcd, the daemon and the store. A deployment needs none of them, and saves half of its
// processor time. packages are those of the stack, if they were written down.
func Load(bin fs.FS, packages Packages) (*Set, error) {
	set := &Set{}
	var err error
	if set.Base, err = load(sources, bin, "base", nil); err != nil {
		return nil, err
	}
	if set.Node, err = load(sources, bin, "node", nil); err != nil {
		return nil, err
	}
	for _, s := range services {
		if bin == nil && len(s.binaries) > 0 {
			continue
		}
		image, err := load(sources, bin, s.name, s.binaries)
		if err != nil {
			return nil, err
		}
		image.Suite = s.suite
		set.Services = append(set.Services, image)
	}
	if bin != nil {
		if set.Daemon, err = binary(bin, DaemonBinary); err != nil {
			return nil, err
		}
	}
	return set.With(packages), nil
}

// Including returns the images of every stack and some more, named as by With.
func (s *Set) Including(others []Extra, packages Packages) (*Set, error) {
	set := *s
	set.Services = slices.DeleteFunc(slices.Clone(s.Services), func(i Image) bool { return i.Optional })
	for _, other := range others {
		image, err := load(other.Sources, nil, other.Name, nil)
		if err != nil {
			return nil, err
		}
		image.Optional = true
		set.Services = append(set.Services, image)
	}
	slices.SortFunc(set.Services, func(a, b Image) int { return strings.Compare(a.Name, b.Name) })
	set.Services = slices.CompactFunc(set.Services, func(a, b Image) bool { return a.Name == b.Name }) // several roles may run one
	return set.With(packages), nil
}

// With returns the same images with the names that they have with other packages.
func (s *Set) With(packages Packages) *Set {
	set := &Set{Base: s.BaseOf(Suite, packages), Daemon: s.Daemon}
	set.Node = s.Node.named(set.Base.Ref, packages)
	identity := set.Node.Ref // the node image writes the bundle and must be able to read it
	for _, image := range s.Services {
		switch {
		case image.Name == Etcd: // do not replace main nodes because of new libraries
			image = image.named(s.BaseOf(Suite, nil).Ref, nil)
		case image.Suite != "":
			image.Base = new(s.BaseOf(image.Suite, packages))
			image = image.named(image.Base.Ref, packages)
		default:
			image = image.named(set.Base.Ref, packages)
		}
		set.Services = append(set.Services, image)
		identity += " " + image.Ref
	}
	if set.Daemon.Name != "" {
		set.Store = "devctl-artifacts-" + Hash(identity, []File{set.Daemon})
	}
	return set
}

// BaseOf returns the base for a Debian release. Each has a repository of its own, so that neither removes the other as an
// old version.
func (s *Set) BaseOf(suite string, packages Packages) Image {
	base := Image{Name: "base-" + suite, Files: s.Base.Files}
	if suite == Bookworm {
		base.Name = "base"
		base.Suite = suite
	}
	return base.named(suite, packages)
}

// named returns the image with its name, which depends on its parent, its sources and the versions of its packages.
func (i Image) named(parent string, packages Packages) Image {
	i.Versions = packages.hash(i.Listed())
	i.Ref = "localhost/" + path.Join("devctl", i.Name) + ":" + Hash(parent+i.Versions, i.Files)
	return i
}

// load reads the sources of an image.
func load(sources, bin fs.FS, name string, binaries []string) (Image, error) {
	var files []File
	err := fs.WalkDir(sources, name, func(p string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(sources, p)
		if err != nil {
			return err
		}
		// Embedding loses the file mode. Files that start with #! are scripts.
		mode := int64(0o644)
		if strings.HasPrefix(string(data), "#!") {
			mode = 0o755
		}
		files = append(files, File{Name: strings.TrimPrefix(p, name+"/"), Mode: mode, Data: data})
		return nil
	})
	if err != nil {
		return Image{}, fmt.Errorf("read source of image %q: %w", name, err)
	}
	for _, b := range binaries {
		file, err := binary(bin, b)
		if err != nil {
			return Image{}, err
		}
		files = append(files, file)
	}
	slices.SortFunc(files, func(a, b File) int { return strings.Compare(a.Name, b.Name) })
	return Image{Name: name, Files: files}, nil
}

func binary(bin fs.FS, name string) (File, error) {
	data, err := fs.ReadFile(bin, name)
	if err != nil {
		return File{}, fmt.Errorf("read binary %q for the images: %w", name, err)
	}
	return File{Name: name, Mode: 0o755, Data: data}, nil
}

// Hash returns the first 12 hex digits of a SHA-256 over parent and the files' names, modes and contents.
//
// It hashes the contents in parallel, because every command waits for the hashes of etcd and its client.
func Hash(parent string, files []File) string {
	sums := make([][sha256.Size]byte, len(files))
	var hashing sync.WaitGroup
	for i, f := range files {
		hashing.Go(func() { sums[i] = f.SHA256() })
	}
	hashing.Wait()
	h := sha256.New()
	fmt.Fprintf(h, "%q\n", parent)
	for i, f := range files {
		fmt.Fprintf(h, "%q %o %x\n", f.Name, f.Mode, sums[i])
	}
	return hex.EncodeToString(h.Sum(nil))[:12]
}

// On returns a copy without the services that no node on the cloud runs. Without VRRP, the load balancers elect one of them in etcd.
func (s *Set) On(cloud facts.Cloud) *Set {
	set := *s
	set.Services = slices.DeleteFunc(slices.Clone(s.Services), func(i Image) bool { return i.Name == "keepalived" && cloud.BlocksVRRP })
	return &set
}

// Refs returns the references of the services' images.
func (s *Set) Refs() []string {
	refs := make([]string, len(s.Services))
	for i, image := range s.Services {
		refs[i] = image.Ref
	}
	return refs
}

// Ref returns the reference of a service's image. It panics if the name is unknown.
func (s *Set) Ref(service string) string { return s.image(service).Ref }

func (s *Set) image(service string) Image {
	i := slices.IndexFunc(s.Services, func(image Image) bool { return image.Name == service })
	if i < 0 {
		panic("unknown service image " + service)
	}
	return s.Services[i]
}

// Etcd returns the reference of etcd's image.
func (s *Set) Etcd() string { return s.Ref(Etcd) }

// Deployed returns the images of the deployed services.
func (s *Set) Deployed() api.ServiceImages {
	var others []string
	for _, image := range s.Services {
		if image.Optional {
			others = append(others, image.Ref)
		}
	}
	return api.ServiceImages{Redis: s.Ref("redis"), HAProxy: s.Ref(Proxy), Keepalived: s.Ref("keepalived"), Others: strings.Join(others, " ")}
}
