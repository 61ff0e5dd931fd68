package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"devctl/api"
)

// Store is a place for backups.
type Store interface {
	// Write stores one file, counted from 0. The backup does not exist before Finish.
	Write(ctx context.Context, name string, number int, file io.Reader) (File, error)
	// Finish turns the written files into a backup.
	Finish(ctx context.Context, info Info) error
}

// Write stores the backup's next file.
func (i Info) Write(ctx context.Context, to Store, open func() (io.ReadCloser, error)) (file File, err error) {
	data, err := open()
	if err != nil {
		return File{}, err
	}
	defer func() { err = errors.Join(err, data.Close()) }()
	return to.Write(ctx, i.Name, len(i.Files()), data)
}

// Check reads the files of a backup's shards and compares them with its description.
func Check(info Info, open func(shard int) (io.ReadCloser, error)) error {
	for shard, want := range info.Shards {
		if err := want.Check(fmt.Sprintf("shard %d of backup %s", shard+1, info.Name), func() (io.ReadCloser, error) { return open(shard) }); err != nil {
			return err
		}
	}
	return nil
}

// Check reads a file and compares it with its description. what names it in errors.
func (f File) Check(what string, open func() (io.ReadCloser, error)) error {
	file, err := open()
	if err != nil {
		return fmt.Errorf("read %s: %w", what, err)
	}
	got, err := Copy(io.Discard, file)
	if err = errors.Join(err, file.Close()); err != nil {
		return fmt.Errorf("read %s: %w", what, err)
	}
	if got.SHA256 != f.SHA256 {
		return fmt.Errorf("%s is damaged: its SHA-256 is %s, want %s", what, got.SHA256, f.SHA256)
	}
	return nil
}

// OpenChecked opens one of a backup's files, after it has compared it with its description. pick returns its number, or -1.
func OpenChecked(ctx context.Context, from Place, name string, pick func(Info) int) (io.ReadCloser, error) {
	if from == nil {
		return nil, ErrNoPlace
	}
	info, err := from.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	number := pick(info)
	if number < 0 {
		return nil, ErrNoFile
	}
	open := func() (io.ReadCloser, error) { return from.Open(ctx, info, number) }
	if err := info.Files()[number].Check("its file in backup "+name, open); err != nil {
		return nil, err
	}
	return open()
}

// ErrNoFile means that a backup lacks the wanted file.
var ErrNoFile = &api.Error{Status: http.StatusNotFound, Message: "the backup does not have it"}
