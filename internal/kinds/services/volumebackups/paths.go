package volumebackups

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"
	"unicode/utf8"

	"devctl/api"
	"devctl/internal/backup"
)

// CleanPath returns a user's path in the form that jobs take: relative to the volume, and "." for all of it.
func CleanPath(text string) (string, error) {
	clean := path.Clean(strings.TrimLeft(text, "/"))
	switch {
	case text == "":
		return "", errors.New("the path is empty")
	case !filepath.IsLocal(clean):
		return "", fmt.Errorf("%.200q is outside the volume", text)
	case !utf8.ValidString(clean) || strings.ContainsRune(clean, 0):
		return "", fmt.Errorf("%.200q is not valid UTF-8, so name its directory", text)
	}
	return clean, nil
}

// ErrNoPath means that a snapshot lacks the path of a job.
var ErrNoPath = errors.New("the backup has no such file or directory")

// File is a file, a link or a directory in a snapshot.
type File struct {
	Path     string    `json:"path"` // in its volume
	Type     string    `json:"type"` // such as file, dir or symlink
	Mode     string    `json:"permissions"`
	UID      uint32    `json:"uid"`
	GID      uint32    `json:"gid"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"mtime"`
}

// listing is the file in a job's work folder with the output of `restic ls`. It can be too large for memory.
const listing = "listing"

// list writes the listing for the job's path.
func (n *node) list(ctx context.Context, job Job, work string) error {
	out, err := os.Create(filepath.Join(work, listing))
	if err != nil {
		return fmt.Errorf("store the list of files: %w", err)
	}
	defer out.Close()
	return n.restic.runTo(ctx, out, job.Key, work, "",
		"ls", "--no-lock", "--json", "--recursive", job.Volumes[0].Snapshot, path.Join("/", top, job.Path))
}

func sendListing(w io.Writer, work string) error {
	file, err := os.Open(filepath.Join(work, listing))
	if err != nil {
		return fmt.Errorf("open the list of files: %w", err)
	}
	defer file.Close()

	if _, err := io.Copy(w, file); err != nil {
		return fmt.Errorf("send the list of files: %w", err)
	}
	return nil
}

// List does a job with that step, and returns the files.
func (send Sender) List(ctx context.Context, job Job, data func(io.Writer) error) (files []File, err error) {
	_, rest, err := send.open(ctx, job, data)
	if err != nil {
		return nil, err
	}
	defer rest.Close()

	for lines := json.NewDecoder(rest); ; {
		var file File
		if err := lines.Decode(&file); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			return nil, fmt.Errorf("read the list of files: %w", err)
		}

		var inVolume bool // restic also describes the snapshot and the volume itself
		if file.Path, inVolume = strings.CutPrefix(file.Path, "/"+top+"/"); inVolume {
			files = append(files, file)
		}
	}
	if len(files) == 0 {
		return nil, ErrNoPath
	}
	return files, nil
}

// picked returns the folder with a path of a snapshot. Swap and Fill never take it for the whole volume.
func (n *node) picked(v backup.Volume, name string) string {
	return n.staged(v) + "." + api.HashOf(name)
}

// literal makes a path a pattern that restic only matches with that path.
var literal = strings.NewReplacer(`\`, `\\`, `*`, `\*`, `?`, `\?`, `[`, `\[`)

// Pick does a job with that step. It returns the Merge that follows, and whether that replaces files.
func (send Sender) Pick(ctx context.Context, job Job, data func(io.Writer) error) (merge Job, replaces bool, err error) {
	r, rest, err := send.open(ctx, job, data)
	if err != nil {
		return Job{}, false, err
	}
	merge = Job{Step: Merge, Node: job.Node, Volumes: job.Volumes, Path: job.Path, Stops: r.Stops}
	return merge, r.Occupied, rest.Close()
}

// pick restores the job's path next to its volume, and says what a merge would do.
func (n *node) pick(ctx context.Context, job Job, work string) (result, error) {
	v := job.Volumes[0]
	include := "--include=" + literal.Replace(path.Join("/", top, job.Path))
	options := []string{include}
	for _, suffix := range sqliteSuffixes {
		options = append(options, include+suffix)
	}
	if err := n.extract(ctx, job.Key, v, work, n.picked(v, job.Path), options...); err != nil {
		return result{}, err
	}

	m, err := n.planMerge(v.Name, n.picked(v, job.Path), job.Path)
	if err != nil {
		return result{}, errors.Join(err, os.RemoveAll(n.picked(v, job.Path)))
	}
	defer m.close()
	return result{Occupied: m.replaces(), Stops: m.replaces() || m.hasDatabase}, nil
}

// merge moves a picked path into its volume. With a suffix, the picked folder becomes the volume that keeps the
// replaced files.
func (n *node) merge(ctx context.Context, job Job) error {
	v := job.Volumes[0]
	folder := filepath.Join(n.dir, v.Name+job.Suffix)
	if job.Suffix == "" {
		folder = n.work(v.Name, "merging") // the next restore would delete it from its old place
		if err := os.RemoveAll(folder); err != nil {
			return fmt.Errorf("delete the files of an earlier restore: %w", err)
		}
		defer os.RemoveAll(folder)
	}
	if err := os.Rename(n.picked(v, job.Path), folder); err != nil {
		return fmt.Errorf("take the unpacked files: %w", err)
	}

	m, err := n.planMerge(v.Name, folder, job.Path)
	if err != nil {
		return err
	}
	defer m.close()

	apply := func() error {
		if m.replaces() && job.Suffix == "" {
			return errors.New("nothing was replaced, because the files in the volume have changed meanwhile")
		}
		return errors.Join(m.apply(), n.flush(context.WithoutCancel(ctx)))
	}
	if !m.hasDatabase && (!m.replaces() || job.Suffix == "") {
		return apply()
	}

	// Services would keep using the old files that they have open, or write over the new ones as they stop.
	return n.whileStopped(ctx, job, func() error {
		if err := m.plan(); err != nil {
			return fmt.Errorf("compare the backup with the volume: %w", err)
		}
		return apply()
	})
}

// stop answers once the services have stopped, and starts them when the request ends. It only returns an error that it
// has not answered.
func (n *node) stop(ctx context.Context, job Job, w http.ResponseWriter) error {
	answered := false
	err := n.whileStopped(ctx, job, func() error {
		answered = true
		if err := errors.Join(json.NewEncoder(w).Encode(result{}), http.NewResponseController(w).Flush()); err != nil {
			return err
		}
		<-ctx.Done()
		return nil
	})
	if answered {
		return nil
	}
	return err
}

// whileStopped calls do while no service runs on the job's volume, and waits until they have started again.
func (n *node) whileStopped(ctx context.Context, job Job, do func() error) error {
	var stopped []string
	unlock, err := n.lock(ctx, pauseLock, job.Volumes)
	if err == nil {
		stopped, err = n.services.stopFor(ctx, filepath.Join(n.locks, pauseLock+job.Volumes[0].Name), job.Users, do)
	}
	if unlock(); err != nil {
		return err
	}
	return n.services.awaitStart(ctx, stopped)
}

// planMerge compares a picked folder with its volume. The caller closes the result.
func (n *node) planMerge(volume, folder, name string) (_ *merger, err error) {
	if !usable(volume, filepath.Join(folder, top)) {
		return nil, ErrNoPath
	}
	m := &merger{path: name}
	defer func() {
		if err != nil {
			m.close()
		}
	}()

	if m.staged, err = os.OpenRoot(filepath.Join(folder, top)); err != nil {
		return nil, fmt.Errorf("open the unpacked files: %w", err)
	}
	if m.live, err = os.OpenRoot(filepath.Join(n.dir, volume, top)); err != nil {
		return nil, fmt.Errorf("open the volume: %w", err)
	}
	if _, err := m.staged.Lstat(name); errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoPath
	}
	if err := m.plan(); err != nil {
		return nil, fmt.Errorf("compare the backup with the volume: %w", err)
	}
	return m, nil
}
