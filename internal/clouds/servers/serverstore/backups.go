package serverstore

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"io/fs"
	"path"
	"strings"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
)

// backups reads a backup.Dir on a server.
type backups struct{ folder }

func (b backups) List(ctx context.Context) ([]backup.Info, error) {
	all, err := parseAll(ctx, b.folder, backup.InfoObject(".", "*"), backup.ParseInfo)
	backup.Sort(all)
	return all, err
}

func (b backups) Open(ctx context.Context, info backup.Info, number int) (io.ReadCloser, error) {
	return b.start(ctx, printFile, path.Join(info.Name, backup.FileName(number)), nil), nil
}

func (b backups) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	names, err := b.names(ctx, backup.LogIndexDir)
	return wal.Select(names, server), err
}

// ReadEntries needs one login for all of them.
func (b backups) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	names := strings.Join(lists.Map(entries, wal.Entry.Name), "\n")
	out := b.start(ctx, packNamed, backup.LogDir, strings.NewReader(names))
	defer out.Close()
	archive := tar.NewReader(out)
	return backup.ReadEach(entries, func(e wal.Entry) (io.ReadCloser, error) {
		next, err := archive.Next()
		if skipped := errors.Is(err, io.EOF) || err == nil && next.Name != e.Name(); skipped {
			return nil, fs.ErrNotExist
		}
		return io.NopCloser(archive), err
	}, use)
}
