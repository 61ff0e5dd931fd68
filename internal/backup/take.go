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

// CompareSize returns ErrDamaged unless a stored file has the size in its description.
func (f File) CompareSize(size int64) error {
	if size != f.Size {
		return fmt.Errorf("the file is %w: it has %d bytes, want %d", ErrDamaged, size, f.Size)
	}
	return nil
}

// ErrNoFile means that a backup lacks the wanted file.
var ErrNoFile = &api.Error{Status: http.StatusNotFound, Message: "the backup does not have it"}

// Opener opens the plain content of one of a part's files, counted from 0.
type Opener func(file int) (io.ReadCloser, error)

// CheckPart checks that the files of a part are intact and that there is a key for them. It returns how to open them.
func CheckPart(ctx context.Context, from Reader, info Info, p Part, keys Keys) (Opener, error) {
	numbers := info.FilesOf(p)
	if len(numbers) == 0 {
		return nil, ErrNoFile
	}
	if id := info.KeyOf(p); id != "" {
		if _, err := keys(id); err != nil {
			return nil, fmt.Errorf("find the key of the %s: %w", p, err)
		}
	}
	if err := VerifyPart(ctx, from, info, p); err != nil {
		return nil, err
	}
	return func(file int) (io.ReadCloser, error) { return OpenPlain(ctx, from, info, numbers[file], keys) }, nil
}

// CheckStored is CheckPart for a backup in the controllers' place, which may be nil.
func CheckStored(ctx context.Context, from Place, name string, p Part, keys Keys) (Opener, error) {
	if from == nil {
		return nil, ErrNoPlace
	}
	info, err := from.Find(ctx, name)
	if err != nil {
		return nil, err
	}
	return CheckPart(ctx, from, info, p, keys)
}
