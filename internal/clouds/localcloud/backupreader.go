package localcloud

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"path"
	"sync"

	"devctl/internal/backup"
)

// BackupsOf reads the backups of the stack with this name, which may be deleted. It is a backup.Reader.
type BackupsOf string

// Find describes one backup.
func (stack BackupsOf) Find(ctx context.Context, name string) (backup.Info, error) {
	if _, err := backup.Begun(name); err != nil {
		return backup.Info{}, err
	}
	file, err := stack.open(ctx, backup.InfoObject(BackupsDir, name))
	if err != nil {
		return backup.Info{}, err
	}
	text, err := io.ReadAll(file)
	if err := errors.Join(err, file.Close()); err != nil {
		return backup.Info{}, err
	}
	return backup.ParseInfo(text)
}

// Open opens one file.
func (stack BackupsOf) Open(ctx context.Context, info backup.Info, number int) (io.ReadCloser, error) {
	return stack.open(ctx, path.Join(BackupsDir, info.Name, backup.FileName(number)))
}

// open is readVolume for one file of any size, so it has no time limit.
func (stack BackupsOf) open(ctx context.Context, file string) (io.ReadCloser, error) {
	c, err := Connect()
	if err != nil {
		return nil, err
	}
	helper, err := c.createReader(ctx, string(stack), backupMount(string(stack), true))
	if err != nil {
		return nil, errors.Join(err, c.Close())
	}
	remove := func() error { return errors.Join(c.removeContainer(context.WithoutCancel(ctx), helper), c.Close()) }
	packed, _, err := c.docker.CopyFromContainer(ctx, helper, file)
	if err != nil {
		return nil, errors.Join(c.explain(ctx, "read volume "+BackupVolume(string(stack)), err), remove())
	}
	content := packedFile{tar.NewReader(packed), sync.OnceValue(func() error { return errors.Join(packed.Close(), remove()) })}
	if _, err := content.Next(); err != nil {
		return nil, errors.Join(err, content.Close())
	}
	return content, nil
}

type packedFile struct {
	*tar.Reader
	close func() error
}

func (f packedFile) Close() error { return f.close() }
