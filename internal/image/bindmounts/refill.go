package bindmounts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
	"devctl/units"
)

// fillingFile is next to the top folder of a volume, because many programs refuse a data directory with foreign files.
const fillingFile = "image-files.json"

// Refill brings the changes of an image's folder into the anonymous volume that hides it. podman only fills a new volume.
type Refill struct {
	Volume string
	Image  string
	Folder string // in the image
	Shared bool   // the old version of the service still uses the volume
}

// filling says which files of a volume come from an image. What differs from it was written by the service.
type filling struct {
	Image string     `json:"image"` // empty during a refill
	Files imageFiles `json:"files"`
	Next  imageFiles `json:"next,omitzero"` // what that refill brings
	// Earlier are the last images that have started with the volume before, the oldest first.
	Earlier []string `json:"earlier,omitempty"`
}

// maxEarlier limits filling.Earlier.
const maxEarlier = 50

// started returns the last images that have started with the volume.
func (f filling) started() []string {
	all := lists.Without(f.Earlier, []string{f.Image})
	if f.Image != "" {
		all = append(all, f.Image)
	}
	return all[max(0, len(all)-maxEarlier):]
}

// imageFiles are the entries of an image's folder, by their names in it.
type imageFiles map[string]imageFile

type imageFile struct {
	entry
	UID      int   `json:"uid,omitempty"`
	GID      int   `json:"gid,omitempty"`
	Modified int64 `json:"modified,omitempty"` // in nanoseconds
	// Stamp stays the same while the file is in the same layer, so that its content is not read again.
	Stamp string `json:"stamp,omitempty"`
}

// Run changes nothing, and fails, if the service has written to a file that the image changes too. An image
// that has run with the volume before does not fail: it gets the volume as it is, because a rollback must start.
func (r Refill) Run(ctx context.Context, log *slog.Logger) error {
	top := units.VolumeFolder(r.Volume)
	unlock, err := lockFolder(ctx, filepath.Dir(top))
	if err != nil {
		return err
	}
	defer unlock()

	if earlier, err := os.ReadFile(units.FirstImageFile(r.Volume)); err == nil {
		first := r
		first.Image = strings.TrimSpace(string(earlier))
		if err := first.apply(ctx, top, log); err != nil {
			log.Warn("cannot read the image that has filled the volume", "volume", r.Volume, "error", err)
		}
		if err := os.Remove(units.FirstImageFile(r.Volume)); err != nil {
			return err
		}
	}
	return r.apply(ctx, top, log)
}

// apply is Run for a volume that is locked.
func (r Refill) apply(ctx context.Context, top string, log *slog.Logger) error {
	last, err := readFilling(top)
	if err != nil || last != nil && last.Image == r.Image {
		return err
	}

	// podman cannot mount an image of a read-only store, but it can mount a container that never starts.
	container := "refill_" + r.Volume
	create := []string{
		"create", "--name=" + container, "--replace", "--pull=never", "--network=none", "--image-volume=ignore",
		"--entrypoint=/none", r.Image,
	}
	if err := run(ctx, nil, units.Podman, create...); err != nil {
		return fmt.Errorf("read %s in the image: %w", r.Folder, err)
	}
	defer func() {
		if err := run(context.WithoutCancel(ctx), nil, units.Podman, "rm", "--force", container); err != nil {
			log.Warn("cannot remove a container", "name", container, "error", err)
		}
	}()

	var mounted strings.Builder
	if err := run(ctx, &mounted, units.Podman, "mount", container); err != nil {
		return fmt.Errorf("read %s in the image: %w", r.Folder, err)
	}
	m := merger{log: log.With("volume", r.Volume), flush: func() error { return flush(ctx, top) }}
	return r.from(strings.TrimSpace(mounted.String()), top, last, m)
}

func fillingOf(top string) string { return filepath.Join(filepath.Dir(top), fillingFile) }

// readFilling returns nil for a volume that has none.
func readFilling(top string) (*filling, error) {
	var last filling
	switch err := jsonfile.Read(fillingOf(top), &last); {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("read which files of the volume come from an image: %w", err)
	}
	return &last, nil
}

// from is Run for an image that is mounted. top is the volume's folder, which m does not have yet.
func (r Refill) from(image, top string, last *filling, m merger) error {
	source, next, err := listImage(image, r.Folder, cmp.Or(last, &filling{}).Files)
	if err != nil {
		return fmt.Errorf("read %s in the image: %w", r.Folder, err)
	}
	done := filling{Image: r.Image, Files: next}

	m.volume, err = os.OpenRoot(top)
	if err == nil {
		defer m.volume.Close()
	} else if !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if last == nil || m.volume == nil { // podman fills it, or it has come with the files of this image
		return jsonfile.Write(fillingOf(top), done)
	}

	done.Earlier = last.started()
	have := m.filledWith(*last)
	names := lists.Keys(have, next)
	changed := lists.Filter(names, func(name string) bool { return !have[name].like(next[name].entry) })
	switch err := r.check(m, changed, have, next); {
	case err != nil && slices.Contains(done.Earlier, r.Image):
		m.log.Warn("the volume keeps the files of a later image", "reason", err)
		return nil
	case err != nil:
		return err
	}

	if len(changed) > 0 {
		if err := jsonfile.Write(fillingOf(top), filling{Files: have, Next: next, Earlier: done.Earlier}); err != nil {
			return err
		}
	}
	if err := m.refill(source, names, have, next); err != nil {
		return fmt.Errorf("copy the image's files in %s into volume %s: %w", r.Folder, r.Volume, err)
	}
	if len(changed) > 0 {
		if err := m.flush(); err != nil {
			return err
		}
	}
	return jsonfile.Write(fillingOf(top), done)
}

// listImage returns the path and the entries of a folder in a mounted image. It takes the hashes of unchanged files from known.
func listImage(image, folder string, known imageFiles) (source string, files imageFiles, _ error) {
	files = imageFiles{}
	whole, err := os.OpenRoot(image)
	if err != nil {
		return "", nil, err
	}
	defer whole.Close()

	inside := strings.TrimPrefix(path.Clean(folder), "/")
	root, err := whole.OpenRoot(inside)
	_, ofSystem := errors.AsType[syscall.Errno](err)
	leadsOut := err != nil && !ofSystem // through an absolute link, which would be one of the node
	if leadsOut || isMissing(err) {
		return "", files, nil
	} else if err != nil {
		return "", nil, err
	}
	defer root.Close()

	source, err = filepath.EvalSymlinks(filepath.Join(image, inside))
	if err != nil {
		return "", nil, err
	}
	return source, files, filepath.WalkDir(source, func(file string, found fs.DirEntry, err error) error {
		if err != nil || file == source || found.Type()&^(fs.ModeDir|fs.ModeSymlink) != 0 {
			return err
		}
		name := strings.TrimPrefix(file, source+"/")
		files[name], err = describeInImage(root, file, name, known[name])
		return err
	})
}

func isMissing(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR)
}

func describeInImage(root *os.Root, file, name string, known imageFile) (f imageFile, err error) {
	var stat unix.Stat_t
	if err := unix.Lstat(file, &stat); err != nil {
		return f, &fs.PathError{Op: "lstat", Path: name, Err: err}
	}

	f.UID = int(stat.Uid)
	f.GID = int(stat.Gid)
	f.Modified = stat.Mtim.Nano()
	f.Stamp = fmt.Sprintf("%x.%x.%x", stat.Ino, stat.Size, stat.Ctim.Nano())
	if f.Stamp == known.Stamp {
		f.entry = known.entry
		return f, nil
	}
	f.entry, err = describe(root, name)
	return f, err
}

// filledWith returns the files of images that the volume has got. A refill may have been interrupted, and podman may never
// have filled it.
func (m merger) filledWith(last filling) imageFiles {
	if found, err := fs.ReadDir(m.volume.FS(), "."); err == nil && len(found) == 0 {
		return imageFiles{}
	}
	if last.Next == nil {
		return last.Files
	}

	files := imageFiles{}
	for _, name := range lists.Keys(last.Files, last.Next) {
		file := last.Files[name]
		if now, err := describe(m.volume, name); err == nil && (now == entry{} || now.like(last.Next[name].entry)) {
			file = imageFile{entry: now}
		}
		if file != (imageFile{}) {
			files[name] = file
		}
	}
	return files
}

// check refuses changes that would replace or remove what the service has written, or what its old version still uses.
func (r Refill) check(m merger, changed []string, have, next imageFiles) error {
	const wayOut = "To run the image's files, remove %[1]s from the service's volumes and from the Dockerfile's VOLUME. " +
		"To keep the volume as it is, list it as {type: volume, target: %[1]s, volume: {nocopy: true}}"
	if r.Shared && len(changed) > 0 && len(have) > 0 {
		return fmt.Errorf("the image has new files in %s, but with start-first, the old version still uses that volume. "+
			"Use stop-first, or decide for one side. "+wayOut, r.Folder)
	}

	for _, name := range changed {
		if have.hide(name) {
			continue
		}
		now, err := describe(m.volume, name)
		if err != nil {
			return fmt.Errorf("read volume %s: %w", r.Volume, err)
		}
		if now != (entry{}) && !now.like(have[name].entry) && !now.like(next[name].entry) {
			return fmt.Errorf("the image changes %s, but the service has written to that file in its volume, so nothing was changed. %s",
				path.Join(r.Folder, name), fmt.Sprintf(wayOut, r.Folder))
		}
	}
	return nil
}

// hide reports whether a link or a file is in the place of a folder above name.
func (files imageFiles) hide(name string) bool {
	for above := path.Dir(name); above != "."; above = path.Dir(above) {
		if file, found := files[above]; found && !file.Mode.IsDir() {
			return true
		}
	}
	return false
}

// refill replaces the files of one image with those of the next, which are in source. names are those of both, sorted.
func (m merger) refill(source string, names []string, have, next imageFiles) error {
	for _, name := range slices.Backward(names) {
		old, had := have[name]
		if file, stays := next[name]; had && (!stays || file.Mode.Type() != old.Mode.Type()) {
			if err := m.remove(name, old.entry); err != nil {
				return err
			}
		}
	}

	for _, name := range names {
		old := have[name]
		file, stays := next[name]
		old.Stamp = file.Stamp
		if !stays || old == file {
			continue
		}
		if !old.like(file.entry) {
			if err := m.update(name, old.entry, file.entry, filepath.Join(source, name)); err != nil {
				return err
			}
		}
		if err := m.setAttributes(name, file); err != nil {
			return err
		}
	}
	return nil
}

// setAttributes gives an entry the owner, the mode and the time that it has in the image, unless the service has changed
// it. Python rewrites its compiled files if the times of their sources differ.
func (m merger) setAttributes(name string, file imageFile) error {
	if now, err := describe(m.volume, name); err != nil || !now.like(file.entry) {
		return err
	}
	if err := m.volume.Lchown(name, file.UID, file.GID); err != nil || file.Mode.Type() == fs.ModeSymlink {
		return err
	}
	return cmp.Or(m.volume.Chmod(name, file.Mode), m.volume.Chtimes(name, time.Time{}, time.Unix(0, file.Modified)))
}
