package localcloud

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"path"
	"sync"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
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

// Entries lists the archives of PostgreSQL servers.
func (stack BackupsOf) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	var names []string
	err := readVolume(ctx, string(stack), backupMount(string(stack), true), backup.LogIndexDir, func(name string, _ io.Reader) error {
		names = append(names, name)
		return nil
	})
	if errors.Is(err, errNotInVolume) {
		return nil, nil
	}
	return wal.Select(names, server), err
}

// ReadEntries reads some of them, all through one container.
func (stack BackupsOf) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) (err error) {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	helper, err := c.createReader(ctx, string(stack), backupMount(string(stack), true))
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, c.removeContainer(context.WithoutCancel(ctx), helper)) }()
	return backup.ReadEach(entries, func(e wal.Entry) (io.ReadCloser, error) {
		return stack.openIn(ctx, c, helper, path.Join(BackupsDir, backup.LogDir, e.Name()), func() error { return nil })
	}, use)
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
	return stack.openIn(ctx, c, helper, file, remove)
}

// openIn opens a file in a container that has the volume. It calls done when the file is closed, or after an error.
func (stack BackupsOf) openIn(ctx context.Context, c *Cloud, helper, file string, done func() error) (io.ReadCloser, error) {
	packed, err := c.CopyOut(ctx, helper, file)
	if err != nil {
		return nil, errors.Join(c.Explain(ctx, "read volume "+BackupVolume(string(stack)), err), done())
	}
	content := packedFile{tar.NewReader(packed), sync.OnceValue(func() error { return errors.Join(packed.Close(), done()) })}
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
