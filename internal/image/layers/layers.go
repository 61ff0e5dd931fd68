// Package layers splits image archives into layers and joins them again, so that only new layers travel to the nodes.
package layers

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// Image is an image without the content of its layers.
type Image struct {
	Names  []string `json:"names"`
	Config []byte   `json:"config"` // its hash is the image's ID
	// Layers are the digests of the uncompressed layers, as in Config.
	Layers []string `json:"layers"`
}

// Index takes the place of an image's archive in a bucket. The layers are separate objects, see Object.
type Index struct {
	Image
	// Queries are the signatures for the URLs of the layers, by digest, if nodes have no permissions in the bucket.
	Queries map[string]string `json:"queries,omitempty"`
}

// Object returns the name of a layer's object, relative to the folder of the index.
func Object(digest string) string { return "layers/" + strings.TrimPrefix(digest, "sha256:") + ".gz" }

// maxIndex limits the memory that an index can take on a node.
const maxIndex = 8 << 20

// ReadIndex reads an index. It returns nil if r contains a whole archive instead.
func ReadIndex(r io.Reader) (*Index, error) {
	text := bufio.NewReader(io.LimitReader(r, maxIndex))
	if first, err := text.Peek(1); err != nil || first[0] != '{' {
		return nil, err
	}
	var index Index
	if err := json.NewDecoder(text).Decode(&index); err != nil {
		return nil, err
	}
	if err := checkDigests(index.Layers); err != nil {
		return nil, err
	}
	return &index, nil
}

// checkDigests refuses what is not a digest. Digests become names of objects and files.
func checkDigests(digests []string) error {
	valid := regexp.MustCompile(`^sha256:[0-9a-f]{64}$`)
	for _, digest := range digests {
		if !valid.MatchString(digest) {
			return fmt.Errorf("invalid layer %q", digest)
		}
	}
	return nil
}

// ManifestFile is the file in an image archive that lists its images.
const ManifestFile = "manifest.json"

// Manifest describes one image in an archive from `docker save`. Config and Layers are names of files in the archive.
type Manifest struct {
	Config   string
	RepoTags []string
	Layers   []string
}

// Archive has images from Docker in temporary files. The files have no names, so a killed process leaves nothing behind.
type Archive struct {
	Images []Image

	layers map[string]*io.SectionReader // by digest; Docker may have compressed them

	mu    sync.Mutex
	files []*os.File
}

// NewArchive returns an archive without images. The caller closes it.
func NewArchive() *Archive { return &Archive{layers: map[string]*io.SectionReader{}} }

// Split reads the archive that save writes. The caller closes the result.
func Split(save func(io.Writer) error) (*Archive, error) {
	a := NewArchive()
	if err := a.Add(save); err != nil {
		return nil, errors.Join(err, a.Close())
	}
	return a, nil
}

// ImagesIn returns the images of the archive in a file. There is at least one, unless it fails.
func ImagesIn(file *os.File) ([]Image, error) {
	a := NewArchive()
	err := a.read(file)
	return a.Images, err
}

// Add adds the images of the archive that save writes.
func (a *Archive) Add(save func(io.Writer) error) error {
	file, err := a.NewFile()
	if err != nil {
		return err
	}
	if err := save(file); err != nil {
		return err
	}
	if err := a.read(file); err != nil {
		return fmt.Errorf("read Docker's image archive: %w", err)
	}
	return nil
}

// NewFile returns a file that lasts as long as the archive. It is safe for concurrent use.
func (a *Archive) NewFile() (*os.File, error) {
	file, err := TempFile()
	if err != nil {
		return nil, err
	}

	a.mu.Lock()
	defer a.mu.Unlock()
	a.files = append(a.files, file)
	return file, nil
}

// SetLayer gives a layer its content.
func (a *Archive) SetLayer(digest string, content *io.SectionReader) { a.layers[digest] = content }

// HasLayer reports whether the archive has the content of a layer.
func (a *Archive) HasLayer(digest string) bool { return a.layers[digest] != nil }

// Missing returns the layers that are not stored, each once, and their size.
func (a *Archive) Missing(stored map[string]bool) (digests []string, size int64) {
	for _, image := range a.Images {
		for _, digest := range image.Layers {
			if !stored[digest] && !slices.Contains(digests, digest) {
				digests = append(digests, digest)
				size += a.layers[digest].Size()
			}
		}
	}
	return digests, size
}

// TempDir returns the folder for large temporary files. It is on a disk, because /tmp is often in memory.
func TempDir() string { return cmp.Or(os.Getenv("TMPDIR"), "/var/tmp") }

// TempFile returns a file in TempDir that exists until it is closed.
func TempFile() (*os.File, error) {
	file, err := os.CreateTemp(TempDir(), "devctl-image-")
	if err != nil {
		return nil, fmt.Errorf("create a temporary file: %w; set TMPDIR to a writable folder", err)
	}
	return file, os.Remove(file.Name())
}

// Close deletes the temporary files.
func (a *Archive) Close() (err error) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, file := range a.files {
		err = errors.Join(err, file.Close())
	}
	return err
}

// Layer returns the content of a layer of one of the images.
func (a *Archive) Layer(digest string) *io.SectionReader { return rewound(a.layers[digest]) }

func rewound(r *io.SectionReader) *io.SectionReader { return io.NewSectionReader(r.Outer()) }

// IncompleteHint explains why Docker can run an image, but cannot save it.
const IncompleteHint = "Before version 29.9, Docker's containerd store does not download a layer that it has unpacked for another image. " +
	"Upgrade Docker, or remove the images with the same base and run `docker builder prune`. " +
	"Then remove this image, and try again."

func (a *Archive) read(file *os.File) error {
	files, err := list(file)
	if err != nil {
		return err
	}
	decode := func(name string, into any) ([]byte, error) {
		if files[name] == nil {
			return nil, fmt.Errorf("%s is missing\n%s", name, IncompleteHint)
		}
		text, err := io.ReadAll(rewound(files[name]))
		return text, cmp.Or(err, json.Unmarshal(text, into))
	}
	var manifest []Manifest
	if _, err := decode(ManifestFile, &manifest); err != nil {
		return err
	}
	if len(manifest) == 0 {
		return errors.New("it contains no image")
	}
	for _, e := range manifest {
		var config struct {
			RootFS struct {
				Digests []string `json:"diff_ids"`
			}
		}
		text, err := decode(e.Config, &config)
		if err = cmp.Or(err, checkDigests(config.RootFS.Digests)); err != nil {
			return err
		}
		for i, digest := range config.RootFS.Digests {
			if i >= len(e.Layers) || files[e.Layers[i]] == nil {
				return fmt.Errorf("layer %s is missing\n%s", digest, IncompleteHint)
			}
			a.layers[digest] = files[e.Layers[i]]
		}
		a.Images = append(a.Images, Image{Names: e.RepoTags, Config: text, Layers: config.RootFS.Digests})
	}
	return nil
}

// list returns the files in a tar archive, by name.
func list(archive *os.File) (map[string]*io.SectionReader, error) {
	if _, err := archive.Seek(0, io.SeekStart); err != nil {
		return nil, err
	}
	files, links := map[string]*io.SectionReader{}, map[string]string{}
	for r := tar.NewReader(archive); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		start, err := archive.Seek(0, io.SeekCurrent)
		if err != nil {
			return nil, err
		}
		files[header.Name] = io.NewSectionReader(archive, start, header.Size)
		if header.Typeflag == tar.TypeSymlink { // Docker stores a repeated layer once
			links[header.Name] = path.Join(path.Dir(header.Name), header.Linkname)
		}
	}
	for name, target := range links {
		files[name] = files[target]
	}
	return files, nil
}

// Join writes an archive for `podman load`. It calls open once for each layer, except for those that podman has stored. These
// become empty files: podman finds them by their digests, and checks the digests of all others.
func Join(w io.Writer, images []Image, stored map[string]bool, open func(digest string) (*io.SectionReader, error)) error {
	out := tar.NewWriter(w)
	add := func(name string, content sized) error {
		if err := out.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: content.Size()}); err != nil {
			return err
		}
		_, err := io.Copy(out, content)
		return err
	}
	var manifest []Manifest
	added := map[string]bool{}
	for i, image := range images {
		e := Manifest{Config: fmt.Sprintf("config-%d.json", i), RepoTags: image.Names, Layers: image.Layers}
		manifest = append(manifest, e)
		err := add(e.Config, bytes.NewReader(image.Config))
		if err != nil {
			return err
		}
		for _, digest := range image.Layers {
			if added[digest] {
				continue
			}
			added[digest] = true
			var content sized = bytes.NewReader(nil)
			if !stored[digest] {
				if content, err = open(digest); err != nil {
					return fmt.Errorf("layer %s: %w", digest, err)
				}
			}
			if err := add(digest, content); err != nil {
				return err
			}
		}
	}
	text, _ := json.Marshal(manifest) // it is plain data
	return cmp.Or(add(ManifestFile, bytes.NewReader(text)), out.Close())
}

type sized interface {
	io.Reader
	Size() int64
}
