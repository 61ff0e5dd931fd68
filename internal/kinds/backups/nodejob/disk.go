package nodejob

import (
	"archive/tar"
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/base/backoff"
)

// Disk is a folder on the disk with a node's volumes.
type Disk string

// reserve is how many bytes of the disk a job leaves to the services.
const reserve = 256 << 20

var errFull = errors.New("the disk with the volumes has no room for the copy")

// Full reports whether jobs must not write more.
func (d Disk) Full() bool {
	var disk unix.Statfs_t
	return unix.Statfs(string(d), &disk) == nil && disk.Bavail*uint64(disk.Bsize) < reserve
}

// WhileRoom returns a context that ends before the disk is full.
func (d Disk) WhileRoom(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for backoff.Sleep(ctx, 200*time.Millisecond) == nil {
			if d.Full() {
				cancel(errFull)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// Unpack writes the regular files of tar files that follow each other into a folder on the disk.
func (d Disk) Unpack(into *os.Root, tars io.Reader) error {
	for in := bufio.NewReader(tars); ; {
		_, err := in.Peek(1)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil {
			err = d.unpack(into, tar.NewReader(in))
		}
		if err != nil {
			return err
		}
	}
}

func (d Disk) unpack(into *os.Root, files *tar.Reader) error {
	for {
		header, err := files.Next()
		switch {
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		case d.Full():
			return errFull
		case !filepath.IsLocal(header.Name):
			return fmt.Errorf("invalid file name %q", header.Name)
		case header.Typeflag != tar.TypeReg:
			continue
		}
		if err := into.MkdirAll(filepath.Dir(header.Name), 0o700); err != nil {
			return err
		}
		f, err := into.Create(header.Name)
		if err != nil {
			return err
		}
		_, err = io.Copy(f, files)
		if err := errors.Join(err, f.Close()); err != nil {
			return err
		}
	}
}
