package volumebackups

import (
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/backups/nodejob"
)

// restoring is the work folder of a restore. A restored snapshot only has its ID as a name there when it is complete.
const restoring = "restoring"

// receive unpacks the tar.gz files of several backups into one repository, and returns the folder around it.
func (n *node) receive(job Job, data io.Reader) (work string, err error) {
	all := n.work(job.Volumes[0].Name, restoring)
	if job.Step == List { // it must not end a restore
		all = n.work(job.Volumes[0].Name, "reading")
	}
	if err := empty(all); err != nil {
		return "", fmt.Errorf("delete the files of an earlier restore: %w", err)
	}

	if work, err = os.MkdirTemp(all, "work-"); err != nil {
		return "", err
	}
	plain, err := gzip.NewReader(data)
	if err == nil {
		err = n.unpack(filepath.Join(work, "repo"), plain)
	}
	if err != nil {
		return work, fmt.Errorf("read the backup: %w", err)
	}
	return work, nil
}

// empty replaces a folder with an empty one. It renames it first, so that another job gets all of its files or none.
func empty(folder string) error {
	old := folder + ".old"
	if err := os.RemoveAll(old); err != nil {
		return err
	}
	if err := os.Rename(folder, old); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return errors.Join(os.RemoveAll(old), os.MkdirAll(folder, 0o700))
}

func (n *node) unpack(folder string, tars io.Reader) error {
	if err := os.Mkdir(folder, 0o700); err != nil {
		return err
	}
	into, err := os.OpenRoot(folder)
	if err != nil {
		return err
	}
	defer into.Close()
	return nodejob.Disk(n.dir).Unpack(into, tars)
}

func (n *node) staged(v backup.Volume) string {
	return filepath.Join(n.work(v.Name, restoring), v.Snapshot)
}

// extract restores a snapshot into a folder, which only appears when it is complete. options are for restic.
func (n *node) extract(ctx context.Context, key string, v backup.Volume, work, folder string, options ...string) error {
	// restic would try to delete the labels of SELinux that a backup from another system lacks.
	restore := []string{"restore", "--no-lock", "--verify", "--sparse", "--exclude-xattr=security.selinux",
		"--target=/work/restored", v.Snapshot}
	if _, err := n.restic.run(ctx, key, work, "", append(restore, options...)...); err != nil {
		return err
	}
	if err := n.flush(ctx); err != nil {
		return err
	}
	return os.Rename(filepath.Join(work, "restored"), folder)
}

// usable reports whether a folder has files, and nothing that podman mounts is a link. That could lead to the node's own files.
func usable(volume, folder string) bool {
	if stat, err := os.Lstat(folder); err != nil || !stat.IsDir() {
		return false
	}
	if stat, err := os.Lstat(filepath.Join(folder, api.VolumeFile)); (api.Volume{Name: volume}).IsFile() && (err != nil || !stat.Mode().IsRegular()) {
		return false
	}
	filled, _ := HasFiles(folder)
	return filled
}

// swap puts staged data in place. Running containers keep the old folders until they restart, so none sees a mix.
func (n *node) swap(ctx context.Context, job Job) error {
	for _, v := range job.Volumes {
		if !usable(v.Name, filepath.Join(n.staged(v), top)) {
			return fmt.Errorf("volume %s has no complete copy with files, so nothing was replaced", v.Name)
		}
	}
	return n.services.restartAfter(ctx, job.Users, func() error {
		for _, v := range job.Volumes {
			now, old := filepath.Join(n.dir, v.Name, top), filepath.Join(n.dir, v.Name+job.Suffix)
			if err := errors.Join(os.MkdirAll(now, 0o700), os.Rename(n.staged(v), old)); err != nil {
				return err
			}
			if err := exchange(now, filepath.Join(old, top)); err != nil {
				return fmt.Errorf("replace volume %s: %w", v.Name, err)
			}
			// The copy of a replicated folder is now complete, even if all others are lost. Plain volumes have no folder for the mark.
			if err := os.WriteFile(filepath.Join(n.dir, v.Name, api.FolderMark), nil, 0o600); err != nil && !errors.Is(err, fs.ErrNotExist) {
				return err
			}
		}
		return n.flush(context.WithoutCancel(ctx))
	})
}

// fill turns staged data into a volume that no service uses yet. A volume with files stays as it is, so fill can be repeated.
func (n *node) fill(ctx context.Context, v backup.Volume) error {
	staged, now := filepath.Join(n.staged(v), top), filepath.Join(n.dir, v.Name, top)
	switch filled, err := HasFiles(now); {
	case err != nil:
		return err
	case filled:
	case !usable(v.Name, staged):
		return fmt.Errorf("volume %s has no complete copy with files", v.Name)
	default:
		if err := errors.Join(os.MkdirAll(now, 0o700), exchange(now, staged)); err != nil {
			return fmt.Errorf("create volume %s: %w", v.Name, err)
		}
	}
	return errors.Join(os.RemoveAll(n.staged(v)), n.flush(ctx))
}
