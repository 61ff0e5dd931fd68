package serverstore

import (
	"archive/tar"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"sync/atomic"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
)

// mirrored reads the backups on all servers. It is a driver.BucketBackups.
type mirrored struct{ backup.Replicas }

func mirrorOf(folders ...folder) mirrored {
	return mirrored{lists.Map(folders, func(f folder) backup.Replica { return &backups{folder: f} })}
}

// RetentionDays returns 0, because the folders keep a number of backups.
func (mirrored) RetentionDays(context.Context) (int, error) { return 0, nil }

// backups reads a backup.Dir on a server.
type backups struct {
	folder
	listed atomic.Pointer[[]backup.Info] // the last result of List, because a volume needs many descriptions
}

func (b *backups) List(ctx context.Context) ([]backup.Info, error) {
	all, err := b.folder.parseAll(ctx, backup.InfoObject(".", "*"), backup.ParseInfo)
	b.listed.Store(&all)
	return all, err
}

func (b *backups) Find(ctx context.Context, name string) (backup.Info, error) {
	hasName := func(i backup.Info) bool { return i.Name == name }
	if listed := b.listed.Load(); listed != nil {
		if info, found := lists.Find(*listed, hasName); found {
			return info, nil
		}
	}
	all, err := b.List(ctx)
	if info, found := lists.Find(all, hasName); found {
		return info, nil
	}
	return backup.Info{}, cmp.Or(err, fmt.Errorf("backup %s on the servers: %w", name, fs.ErrNotExist))
}

func (b *backups) Check(ctx context.Context, info backup.Info, number int) error {
	return b.check(ctx, path.Join(info.Name, backup.FileName(number)), info.Files()[number].SHA256)
}

func (b *backups) Open(ctx context.Context, info backup.Info, number int) (io.ReadCloser, error) {
	return b.start(ctx, printFile, path.Join(info.Name, backup.FileName(number)), nil), nil
}

func (b *backups) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	names, err := b.names(ctx, backup.LogIndexDir)
	return wal.Select(names, server), err
}

// ReadEntries needs one login for all of them.
func (b *backups) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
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
