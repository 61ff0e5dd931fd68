package images

import (
	"iter"
	"slices"
	"strconv"
	"strings"
	"time"

	"devctl/api"
)

// Service is the image of one of the stack's own services.
type Service struct {
	Stack string
	Name  string // of the service
	Ref   string // its name on the nodes, see ServiceRef
	From  string // the image to use, if it is not built
	Build *Build
	Check CheckUse
	// Copies are set instead of From and Build for the image of api.Copies. The pointer keeps Service comparable.
	Copies *[]Copy
	// Mounted is that image of the same service, or nil.
	Mounted *Service
	// Inputs are the images that must be built before this one, or nil.
	Inputs *[]Service

	Origin     *api.Origin // what From, or the names in the Dockerfile, stand for; nil means the images of this machine
	Dockerfile string      // the text to build instead of Build's, with digests for its bases
	Promoted   string      // its name on another stack, if it comes from there
	Login      string      // USER:PASSWORD for the registry of From; empty means the logins of Docker's user
}

// Copy is a file or a folder of this machine that a service mounts.
type Copy struct {
	Source string
	Hollow []string // folders in it whose content is left out
	// MountPoints are the names in it at which a container has another mount. A private file is empty there.
	MountPoints []string
	Private     Private
}

// CopiesRef returns the name of the image with a service's copies. content is their hash.
func CopiesRef(service, content string) string { return ServiceRef(service+".files", content) }

// Build says how to build an image.
type Build struct {
	Context    string // folder
	Dockerfile string // path
	Inline     string // the Dockerfile itself, if there is no file
	Target     string // stage; empty means the last one
	Args       map[string]string
	// Counts reports whether a file or folder of the context is part of the hash. If it is nil, all are.
	Counts func(name string) bool

	Services []string               // its service, and the others that have the same build
	Contexts map[string]Input       // by their names in the Dockerfile
	Others   map[string]*Build      // of the project's other services, by the names of their images
	Secrets  map[string]BuildSecret // by their IDs in the Dockerfile
	Hidden   []string               // files with secrets, which are never part of the context
	Private  Private                // only part of the context if Reads names them
	Reads    []string               // the paths that the Dockerfile copies

	CacheFrom, CacheTo []string // as for `docker buildx build`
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
	if s.Origin == nil {
		return false
	}
	content, err := s.Build.Hash()
	return err != nil || content != s.Origin.Sources
}

// Stored is an image in the Docker of this machine.
type Stored struct {
	ID     string // the digest of its config
	Digest string // in the registry of its name; empty if it was neither pulled nor pushed
	// MaybeBuilt means that no registry may know Digest, because the containerd store gives one to every image.
	MaybeBuilt bool
	Foreign    bool // ID is empty, because the image is only there for other processors
	Created    time.Time
	Ports      []int    // see TCPPorts
	Volumes    []string // as in an api.Pin
}

// Process is what an image runs, unless a service says otherwise.
type Process struct {
	Entrypoint, Command []string
	Environment         []string // NAME=VALUE
}

// AtDigest returns the name of an image with a digest instead of its tag.
func AtDigest(name, digest string) string {
	name, _, _ = strings.Cut(name, "@")
	if repository, tag, found := strings.CutLast(name, ":"); found && !strings.Contains(tag, "/") {
		name = repository
	}
	return name + "@" + digest
}

// TCPPorts returns the TCP ports among those that an image exposes, sorted.
func TCPPorts(exposed iter.Seq[string]) (ports []int) {
	for text := range exposed {
		if port, err := strconv.Atoi(strings.TrimSuffix(text, "/tcp")); err == nil && port > 0 {
			ports = append(ports, port)
		}
	}
	slices.Sort(ports)
	return slices.Compact(ports)
}
