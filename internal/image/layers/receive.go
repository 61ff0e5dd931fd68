package layers

import (
	"bufio"
	"compress/gzip"
	"crypto/rand"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"time"
)

// Receive adds an image to the archive, but only needs those of its layers that are not stored. `docker save` always writes all
// layers, while a push skips those that a registry has. So Receive acts as a registry on the loopback address, and calls push with
// a repository there. id is the digest of the image's config, and meter counts what arrives.
func (a *Archive) Receive(image Image, id string, stored map[string]bool, meter io.Writer, push func(repository string) error) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	// Docker asks by compressed digests, which only its manifest explains. So the first push is told that all layers exist.
	r := &receiver{archive: a, meter: meter, has: map[string]bool{id: false}, assume: true}
	name := "devctl-" + strings.ToLower(rand.Text()) // other users of this machine cannot guess it
	server := &http.Server{Handler: r.routes("/v2/" + name), ReadHeaderTimeout: time.Minute}
	go server.Serve(listener) // it ends with Close
	defer r.close(server)
	for range 2 {
		if err := push(listener.Addr().String() + "/" + name); err != nil {
			return err
		}
		if config := r.complete(image, id, stored); config != nil {
			if image.Config, err = io.ReadAll(config); err == nil {
				a.Images = append(a.Images, image)
			}
			return err
		}
	}
	return errors.New("the push has left out a new layer")
}

// receiver answers the requests of a push. The registry of go-containerregistry would keep whole layers in memory.
type receiver struct {
	mu       sync.Mutex
	archive  *Archive // nil after close
	meter    io.Writer
	has      map[string]bool // the answers about blobs
	assume   bool            // the answer about other blobs
	manifest struct{ Layers []struct{ Digest string } }
}

func (r *receiver) close(server *http.Server) {
	server.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.archive = nil
}

// complete returns the image's config if nothing is missing. Otherwise the next push gets the true answers.
func (r *receiver) complete(image Image, id string, stored map[string]bool) io.Reader {
	r.mu.Lock()
	defer r.mu.Unlock()
	missing := func(digest string) bool { return !stored[digest] && r.archive.layers[digest] == nil }
	if r.archive.layers[id] != nil && !slices.ContainsFunc(image.Layers, missing) {
		return r.archive.Layer(id)
	}
	r.assume = false
	for i, blob := range r.manifest.Layers {
		r.has[blob.Digest] = i < len(image.Layers) && !missing(image.Layers[i])
	}
	return nil
}

func (r *receiver) routes(repository string) http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /v2/{$}", func(http.ResponseWriter, *http.Request) {})
	handle := func(method, pattern string, answer func(http.Header, *http.Request) (status int, err error)) {
		mux.HandleFunc(method+" "+repository+pattern, func(w http.ResponseWriter, req *http.Request) {
			r.mu.Lock()
			defer r.mu.Unlock()
			w.Header().Set("Location", repository+"/blobs/uploads/1")
			w.Header().Set("Docker-Upload-UUID", "1")
			if status, err := answer(w.Header(), req); err != nil {
				http.Error(w, err.Error(), http.StatusBadRequest)
			} else {
				w.WriteHeader(status)
			}
		})
	}
	handle("HEAD", "/blobs/{digest}", func(h http.Header, req *http.Request) (int, error) {
		if has, known := r.has[path.Base(req.URL.Path)]; !has && (known || !r.assume) {
			return http.StatusNotFound, nil
		}
		h.Set("Content-Length", "1") // it only goes into the manifest
		return http.StatusOK, nil
	})
	handle("POST", "/blobs/uploads/", func(http.Header, *http.Request) (int, error) { return http.StatusAccepted, nil })
	handle("PATCH", "/blobs/uploads/", func(h http.Header, req *http.Request) (int, error) {
		const all = 1 << 62
		body := &io.LimitedReader{R: req.Body, N: all}
		err := r.store(bufio.NewReader(body))
		h.Set("Range", fmt.Sprint("0-", all-body.N-1))
		return http.StatusAccepted, err
	})
	handle("PUT", "/blobs/uploads/", func(_ http.Header, req *http.Request) (int, error) {
		r.has[req.URL.Query().Get("digest")] = true
		return http.StatusCreated, nil
	})
	handle("PUT", "/manifests/", func(h http.Header, req *http.Request) (int, error) {
		text, err := io.ReadAll(io.LimitReader(req.Body, maxIndex))
		h.Set("Docker-Content-Digest", fmt.Sprintf("sha256:%x", sha256.Sum256(text)))
		return http.StatusCreated, errors.Join(err, json.Unmarshal(text, &r.manifest))
	})
	return mux
}

// store adds a blob to the archive, under the digest of its uncompressed content.
func (r *receiver) store(blob *bufio.Reader) (err error) {
	if r.archive == nil {
		return http.ErrServerClosed
	}
	var content io.Reader = blob
	if magic, _ := blob.Peek(2); string(magic) == "\x1f\x8b" {
		if content, err = gzip.NewReader(blob); err != nil {
			return err
		}
	}
	file, sum := r.archive.file, sha256.New()
	start, err := file.Seek(0, io.SeekEnd)
	if err != nil {
		return err
	}
	size, err := io.Copy(io.MultiWriter(file, sum, r.meter), content)
	if err == nil {
		r.archive.layers[fmt.Sprintf("sha256:%x", sum.Sum(nil))] = io.NewSectionReader(file, start, size)
	}
	return err
}
