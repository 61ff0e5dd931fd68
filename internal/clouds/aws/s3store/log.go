package s3store

import (
	"context"
	"fmt"
	"io"
	"path"
	"strings"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/clouds/aws"
)

func (b Backups) entry(name string) string { return b.Folder + "/" + backup.LogDir + "/" + name }

// sizeMarker returns the name of an empty object that records the size of an entry. So one list shows a wrong size.
func sizeMarker(name string, size int64) string { return fmt.Sprint(name, sizeInfix, size) }

const sizeInfix = ".size-"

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
		return err
	}
	return put(ctx, client, b.entry(sizeMarker(e.Name(), int64(len(content)))), b.Header, nil)
}

// Entries implements backup.LogReader. It leaves out those with another size than they were stored with, so nothing
// builds on them.
func (b Backups) Entries(ctx context.Context, server string) ([]wal.Entry, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return nil, err
	}
	objects, err := client.List(ctx, b.entry(wal.Prefix(server)))
	return wal.Select(intact(objects), server), err
}

// intact returns the names of the objects whose size has a marker. Older ones have no marker at all.
func intact(objects []aws.Object) (names []string) {
	marked, markers := map[string]bool{}, map[string]bool{}
	for _, o := range objects {
		if name, _, isMarker := strings.Cut(path.Base(o.Key), sizeInfix); isMarker {
			marked[name] = true
			markers[path.Base(o.Key)] = true
		}
	}

	for _, o := range objects {
		if name := path.Base(o.Key); !marked[name] || markers[sizeMarker(name, o.Size)] {
			names = append(names, name)
		}
	}
	return names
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
