package s3store

import (
	"context"
	"io"
	"path"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/aws"
)

func (b Backups) entry(name string) string { return b.Folder + "/" + backup.LogDir + "/" + name }

// AddEntry implements backup.LogWriter.
func (b Backups) AddEntry(ctx context.Context, e wal.Entry, content []byte) error {
	client, err := b.Connect(ctx)
	if err != nil {
		return err
	}
	if err = put(ctx, client, b.entry(e.Name()), b.Header, content); err != nil {
		if exists, _ := client.Exists(ctx, b.entry(e.Name())); exists { // from an earlier try, which cannot be overwritten
			return nil
		}
	}
	return err
}

// Entries implements backup.LogReader.
func (b Backups) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	objects, err := client.List(ctx, b.entry(wal.Prefix(server)))
	names := lists.Map(objects, func(o aws.Object) string { return path.Base(o.Key) })
	return wal.Select(names, server), err
}

// ReadEntries implements backup.LogReader.
func (b Backups) ReadEntries(ctx context.Context, entries []wal.Entry, use func(wal.Entry, []byte) error) error {
	client, err := b.Connect(ctx)
	if err != nil {
		return err
	}
	return backup.ReadEach(entries, func(e wal.Entry) (io.ReadCloser, error) {
		resp, err := client.Open(ctx, b.entry(e.Name()))
		if err != nil {
			return nil, err
		}
		return resp.Body, nil
	}, use)
}
