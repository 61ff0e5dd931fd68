// Package imageload loads a container image from a stack's bucket into podman's store. It is meant for a process that
// exits afterwards. An archive has more than a hundred megabytes, and goes through the disk, not through memory.
package imageload

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/klauspost/compress/gzip"
	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/child"
	"devctl/internal/base/filelock"
	"devctl/internal/base/repairs"
	"devctl/internal/image/layers"
)

// headerSHA256 is the header with the checksum that package bundle adds to an archive as metadata.
const headerSHA256 = "X-Amz-Meta-Sha256"

const (
	ownImages = "localhost/devctl/"   // the start of the names of devctl's own images
	ourImages = "localhost/devctl*/*" // matches their repositories, and those of services
)

// CheckedOfNode is the Loader's Checked on a node.
const CheckedOfNode = "/run/devctl/checked-layers"

// kept is how many images of one service stay in the store: the wanted one, and the one that it replaces.
const kept = 2

// Loader loads images.
type Loader struct {
	// Open requests an object. The body arrives while it is read, until the context ends.
	Open   func(ctx context.Context, url string) (*http.Response, error)
	Podman string        // program
	Dir    string        // for an archive until it is loaded
	Stall  time.Duration // maximum time without new data
	// NoSums is set if objects come without a SHA-256. gzip's checksum and the digests of layers still apply.
	NoSums bool
	// Units are the files of the units that load images, as a pattern. The images that they name stay.
	Units string
	Store string // podman's folder
	// Checked is a file that a reboot deletes. It lists the layers that are known to be intact, and may be "".
	Checked string
	// Quiet leaves out the reports of progress, so that no user waits for a load that keeps failing.
	Quiet   bool
	Repairs repairs.Book
	Log     *slog.Logger
}

// ErrBusy means that another unit is loading the same image.
var ErrBusy = errors.New("another unit is loading it")

// Load ensures that podman has the image. If podman has an intact copy, Load sends no requests. url is the URL of its
// archive or index, which may be a secret. If Load fails, you can try again. If the disk is full, it makes room for that.
func (l Loader) Load(ctx context.Context, image, url string) error {
	err := l.ensure(ctx, image, url)
	if err != nil && strings.Contains(err.Error(), syscall.ENOSPC.Error()) { // podman reports it as text
		return errors.Join(err, l.prune(ctx, image, ourImages, 0))
	}
	return err
}

func (l Loader) ensure(ctx context.Context, image, url string) error {
	found, err := l.has(ctx, image)
	if err != nil || (found && l.intact(image)) {
		return err
	}
	started := time.Now()
	archive := api.ImageArchive(image)
	file := filepath.Join(l.Dir, strings.TrimSuffix(archive, ".gz")) // another process may load another version
	if err := os.MkdirAll(l.Dir, 0o700); err != nil {
		return fmt.Errorf("create a folder for archives: %w", err)
	}
	lock, err := os.OpenFile(file, os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("fetch %s: %w", archive, err)
	}
	defer func() { _ = lock.Close() }()
	if err := filelock.Try(lock); err != nil {
		return fmt.Errorf("fetch %s: %w: %s", archive, ErrBusy, l.ofOthers())
	}
	defer func() { _ = os.Remove(file) }() // if this fails, only space is lost
	var index *layers.Index
	if err = l.fetch(ctx, url, file); err == nil {
		index, err = layers.ReadIndex(lock)
	}
	if err != nil {
		return fmt.Errorf("fetch %s: %w", archive, err)
	}
	l.Log.Info("loading", "image", image)
	// Operators may upload the images of services. With other names, they could replace those of devctl.
	switch {
	case index != nil:
		index.Names = []string{image}
		err = l.loadLayers(ctx, *index, url, file)
	case strings.HasPrefix(image, ownImages):
		err = l.loadWhole(ctx, image, lock)
	default:
		if err = rename(lock, image); err == nil {
			err = l.loadWhole(ctx, image, lock)
		}
	}
	if err != nil {
		return err
	}
	if index == nil { // only an archive can have other names
		if found, err = l.has(ctx, image); err != nil || !found {
			return cmp.Or(err, fmt.Errorf("%s does not contain image %s", archive, image))
		}
	}

	repository, _, _ := strings.CutLast(image, ":")
	var finishing errgroup.Group
	finishing.Go(func() error { return l.sync(ctx, image) })
	finishing.Go(func() error { return l.prune(ctx, image, repository, kept) })
	if err := finishing.Wait(); err != nil {
		return err
	}
	l.Log.Info("loaded", "image", image, "took", time.Since(started).Round(time.Second))
	return nil
}

// rename replaces an archive with one that only has its first image, under the given name.
func rename(file *os.File, image string) error {
	archive, err := layers.Split(func(w io.Writer) error {
		_, err := io.Copy(w, io.NewSectionReader(file, 0, math.MaxInt64))
		return err
	})
	if err != nil {
		return err
	}
	defer archive.Close()
	if err := file.Truncate(0); err != nil {
		return err
	}
	archive.Images[0].Names = []string{image}
	return layers.Join(io.NewOffsetWriter(file, 0), archive.Images[:1], nil, func(digest string) (*io.SectionReader, error) {
		return archive.Layer(digest), checkLayer(archive.Layer(digest))
	})
}

// load gives podman an archive.
func (l Loader) load(ctx context.Context, file string) error {
	l.Log.Info("unpacking")
	running, cancel := context.WithCancelCause(ctx)
	var watching sync.WaitGroup
	watch := func(pid int) {
		watching.Go(func() {
			if err := l.watch(running, pid); err != nil {
				cancel(err)
			}
		})
	}
	_, err := l.run(running, watch, "load", "--quiet", "--input="+file)
	cancel(nil)
	watching.Wait()
	if err != nil && errors.Is(context.Cause(running), errHangs) {
		return fmt.Errorf("podman load: %w", errHangs)
	}
	return err
}

// loadWhole loads an archive with all layers. podman skips those that it has when it starts.
func (l Loader) loadWhole(ctx context.Context, image string, archive *os.File) error {
	if images, err := layers.ImagesIn(archive); err == nil { // podman reports a broken archive
		unlock, err := l.lockBase(ctx, images[0])
		if err != nil {
			return err
		}
		defer unlock()
		if err := l.removeBroken(ctx, image, images[0].Layers); err != nil {
			return err
		}
	}
	return l.load(ctx, archive.Name())
}

// loadLayers loads the image of the index at url. It only downloads the layers that podman does not have.
func (l Loader) loadLayers(ctx context.Context, index layers.Index, url, file string) error {
	unlock, err := l.lockBase(ctx, index.Image)
	if err != nil {
		return err
	}
	defer unlock()
	if err := l.removeBroken(ctx, index.Names[0], index.Layers); err != nil {
		return err
	}

	store := l.openStore()
	if id := api.HashOf(string(index.Config)); store.Has(id) { // another service has the same image
		if _, err := l.podman(ctx, "image", "tag", id, index.Names[0]); err == nil {
			return nil
		}
	}

	stored := store.Digests()
	if err := l.join(ctx, index, stored, url, file); err != nil {
		return err
	}
	if err = l.load(ctx, file); err == nil || len(stored) == 0 || ctx.Err() != nil {
		return err
	}

	// Another unit may just have removed an image.
	l.Log.Info("cannot use the stored layers, fetching all", "error", err)
	if err := l.join(ctx, index, nil, url, file); err != nil {
		return err
	}
	return l.load(ctx, file)
}

// lockBase waits for other units that load an image with the same first layer. Each would fetch and unpack it.
func (l Loader) lockBase(ctx context.Context, image layers.Image) (unlock func(), err error) {
	if len(image.Layers) == 0 {
		return func() {}, nil
	}
	file, err := os.Create(filepath.Join(l.Dir, api.HashOf(image.Layers[0])+".lock"))
	if err != nil {
		return nil, err
	}
	last := l.ofOthers()
	release, err := filelock.Take(ctx, file, "the image's base", func() error {
		if step := l.ofOthers(); step != last && step != "" {
			last = step
			l.Log.Info("waiting for another image", "step", step)
		}
		return nil
	})
	return func() {
		_ = os.Remove(file.Name()) // later units find the layer in podman
		release()
	}, err
}

// join downloads the layers that are not stored, and writes the image's archive to a file.
func (l Loader) join(ctx context.Context, index layers.Index, stored map[string]bool, url, file string) error {
	url, _, signed := strings.Cut(url, "?")
	folder, _ := path.Split(url)
	layer, err := os.Create(file + ".layer")
	if err != nil {
		return err
	}
	defer func() { _, _ = layer.Close(), os.Remove(layer.Name()) }()
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	err = layers.Join(out, []layers.Image{index.Image}, stored, func(digest string) (*io.SectionReader, error) {
		url := folder + layers.Object(digest)
		if signed {
			url += "?" + index.Queries[digest]
		}
		if err := l.fetch(ctx, url, layer.Name()); err != nil {
			return nil, err
		}
		size, err := layer.Seek(0, io.SeekEnd)
		content := io.NewSectionReader(layer, 0, size)
		return content, cmp.Or(err, checkLayer(content))
	})
	if err = errors.Join(err, out.Close()); err != nil {
		return fmt.Errorf("fetch %s: %w", path.Base(url), err)
	}
	return nil
}

func (l Loader) has(ctx context.Context, image string) (bool, error) {
	_, err := l.podman(ctx, "image", "exists", image)
	if failed, ok := errors.AsType[*exec.ExitError](err); ok && failed.ExitCode() == 1 {
		return false, nil
	}
	return err == nil, err
}

var errStalled = errors.New("the download stalled")

// fetch writes an object to a file, unpacked, and checks the hash of what it has received.
func (l Loader) fetch(ctx context.Context, url, file string) (err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stalled := time.AfterFunc(l.Stall, func() { cancel(errStalled) })
	defer stalled.Stop()
	defer func() {
		if cause := context.Cause(ctx); err != nil && cause != nil {
			err = cause
		}
	}()
	resp, err := l.Open(ctx, url)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	want := resp.Header.Get(headerSHA256)
	if want == "" && !l.NoSums {
		return errors.New("its SHA-256 is missing")
	}
	out, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	hash := sha256.New()
	arriving := l.progress(resp.ContentLength, func() { stalled.Reset(l.Stall) })
	if !l.NoSums {
		arriving = io.MultiWriter(hash, arriving)
	}
	// Unpack the archive here, because podman 4.3 did not accept a packed one from a file.
	unpacked, err := gzip.NewReader(io.TeeReader(resp.Body, arriving))
	if err != nil {
		return err
	}
	if _, err := io.Copy(out, unpacked); err != nil {
		return err
	}
	if got := hex.EncodeToString(hash.Sum(nil)); got != want && !l.NoSums {
		return fmt.Errorf("its SHA-256 is %s, expected %s", got, want)
	}
	return nil
}

// prune removes the oldest images of the repositories that match a pattern, until keep are left with the wanted one. It also keeps
// those that are in use or that another unit has loaded.
func (l Loader) prune(ctx context.Context, image, repositories string, keep int) error {
	list, err := l.podman(ctx, "image", "ls", "--sort=created", "--filter=reference="+repositories, "--format={{.Repository}}:{{.Tag}}")
	if err != nil {
		return err
	}
	files, _ := filepath.Glob(l.Units) // only a wrong pattern fails
	var wanted []byte
	for _, file := range files {
		text, _ := os.ReadFile(file) // the agent may have just removed it
		wanted = append(wanted, text...)
	}
	stay := 1
	for old := range strings.FieldsSeq(list) { // newest first
		// podman also lists the other names of these images.
		if matches, _ := path.Match(repositories+":*", old); old == image || !matches || bytes.Contains(wanted, []byte(old)) {
			continue
		}
		if stay++; stay <= keep {
			continue
		}
		if _, err := l.podman(ctx, "image", "rm", old); err != nil {
			l.Log.Info("cannot remove an old image", "error", err)
		}
	}
	return nil
}

// podman runs podman and returns its output.
func (l Loader) podman(ctx context.Context, args ...string) (string, error) {
	return l.run(ctx, func(int) {}, args...)
}

// run is podman for a caller that needs the ID of the process.
func (l Loader) run(ctx context.Context, started func(pid int), args ...string) (string, error) {
	cmd := exec.CommandContext(ctx, l.Podman, args...)
	var out strings.Builder
	cmd.Stdout = &out
	wait, err := child.Start(cmd)
	if err == nil {
		started(cmd.Process.Pid)
		err = wait()
	}
	if err != nil {
		return "", fmt.Errorf("run `podman %s`: %w", strings.Join(args, " "), err)
	}
	return out.String(), nil
}
