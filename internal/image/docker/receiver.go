package docker

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"

	ocispec "github.com/opencontainers/image-spec/specs-go/v1"

	"devctl/internal/base/lists"
	"devctl/internal/image/layers"
)

// pushedTag is the tag under which Docker pushes each image.
const pushedTag = "new"

// maxManifest is the limit of registries.
const maxManifest = 4 << 20

// receiver answers Docker's pushes like a registry, and claims to have the blobs that devctl does not need. The registry of
// go-containerregistry would keep whole layers in memory.
type receiver struct {
	archive *layers.Archive
	meter   io.Writer

	mu        sync.Mutex
	needless  func(digest string) bool
	uploads   map[string]blob              // unfinished ones, by their IDs
	blobs     map[string]*io.SectionReader // by digest
	manifests map[string]manifest          // by digest or tag
}

// blob is a config or a layer, as Docker has sent it.
type blob struct {
	digest  string
	content *io.SectionReader
}

// manifest describes an image, or it is an index of other manifests.
type manifest struct {
	Config    ocispec.Descriptor
	Layers    []ocispec.Descriptor
	Manifests []ocispec.Descriptor
}

func newReceiver(archive *layers.Archive, meter io.Writer) *receiver {
	return &receiver{
		archive:   archive,
		meter:     meter,
		needless:  func(string) bool { return false },
		uploads:   map[string]blob{},
		blobs:     map[string]*io.SectionReader{},
		manifests: map[string]manifest{},
	}
}

// skip says which blobs the next push leaves out, besides those that have arrived.
func (r *receiver) skip(needless func(digest string) bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.needless = needless
}

// blob returns a blob that has arrived, or nil.
func (r *receiver) blob(digest string) *io.SectionReader {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.blobs[digest]
}

// pushed returns the last push's manifest for a processor, and the digests of all blobs that its manifests name.
func (r *receiver) pushed(architecture string) (own manifest, named []string, _ error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.manifests {
		for _, part := range append(m.Layers, m.Config) {
			named = append(named, string(part.Digest))
		}
	}

	own = r.manifests[pushedTag]
	fits := func(d ocispec.Descriptor) bool {
		return d.Platform == nil || d.Platform.OS == "linux" && d.Platform.Architecture == architecture
	}
	if entry, found := lists.Find(own.Manifests, fits); found {
		own = r.manifests[string(entry.Digest)]
	}
	if own.Config.Digest == "" {
		return own, nil, fmt.Errorf("no manifest for linux/%s has arrived", architecture)
	}
	return own, named, nil
}

// routes returns the handler for the paths below its repository.
func (r *receiver) routes() http.Handler {
	mux := http.NewServeMux()
	handle := func(method, path string, answer func(http.Header, *http.Request) (status int, err error)) {
		mux.HandleFunc(method+" "+path, func(w http.ResponseWriter, req *http.Request) {
			status, err := answer(w.Header(), req)
			if err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
				return
			}
			w.WriteHeader(status)
		})
	}

	handle("HEAD", "/blobs/{digest}", r.hasBlob)
	handle("POST", "/blobs/uploads/", r.beginUpload)
	handle("PATCH", "/blobs/uploads/{id}", r.continueUpload)
	handle("PUT", "/blobs/uploads/{id}", r.finishUpload)
	handle("GET", "/manifests/{name}", func(http.Header, *http.Request) (int, error) { return http.StatusNotFound, nil })
	handle("PUT", "/manifests/{name}", r.putManifest)
	return mux
}

func (r *receiver) hasBlob(h http.Header, req *http.Request) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	digest := req.PathValue("digest")
	if r.blobs[digest] == nil && !r.needless(digest) {
		return http.StatusNotFound, nil
	}
	h.Set("Content-Length", "1") // it only goes into the manifest
	return http.StatusOK, nil
}

func (r *receiver) beginUpload(h http.Header, req *http.Request) (int, error) {
	id := rand.Text()
	h.Set("Location", fullPath(req)+id)
	h.Set("Docker-Upload-UUID", id)
	return http.StatusAccepted, nil
}

// fullPath returns the path of a request with its repository.
func fullPath(req *http.Request) string {
	path, _, _ := strings.Cut(req.RequestURI, "?")
	return path
}

// continueUpload takes a whole blob from Docker's classic store.
func (r *receiver) continueUpload(h http.Header, req *http.Request) (int, error) {
	received, err := r.store(req.Body)
	if err != nil {
		return 0, err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.uploads[req.PathValue("id")] = received
	h.Set("Location", fullPath(req))
	h.Set("Docker-Upload-UUID", req.PathValue("id"))
	h.Set("Range", fmt.Sprint("0-", received.content.Size()-1))
	return http.StatusAccepted, nil
}

// finishUpload names a blob. The containerd store sends the blob with this request.
func (r *receiver) finishUpload(h http.Header, req *http.Request) (_ int, err error) {
	r.mu.Lock()
	received, found := r.uploads[req.PathValue("id")]
	r.mu.Unlock()
	if !found {
		if received, err = r.store(req.Body); err != nil {
			return 0, err
		}
	}
	if want := req.URL.Query().Get("digest"); received.digest != want {
		return 0, fmt.Errorf("a blob has the digest %s, and not %s", received.digest, want)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.blobs[received.digest] = received.content
	h.Set("Docker-Content-Digest", received.digest)
	return http.StatusCreated, nil
}

// store writes a blob to a file of its own, because Docker sends several at once.
func (r *receiver) store(body io.Reader) (blob, error) {
	file, err := r.archive.NewFile()
	if err != nil {
		return blob{}, err
	}
	sum := sha256.New()
	size, err := io.Copy(io.MultiWriter(file, sum, r.meter), body)
	return blob{digest: fmt.Sprintf("sha256:%x", sum.Sum(nil)), content: io.NewSectionReader(file, 0, size)}, err
}

func (r *receiver) putManifest(h http.Header, req *http.Request) (int, error) {
	var m manifest
	text, err := io.ReadAll(io.LimitReader(req.Body, maxManifest))
	if err = errors.Join(err, json.Unmarshal(text, &m)); err != nil {
		return 0, err
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	digest := fmt.Sprintf("sha256:%x", sha256.Sum256(text))
	r.manifests[digest] = m
	r.manifests[req.PathValue("name")] = m
	h.Set("Docker-Content-Digest", digest)
	return http.StatusCreated, nil
}
