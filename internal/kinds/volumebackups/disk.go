package volumebackups

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"devctl/internal/base/backoff"
)

// reserve is how many bytes of the disk a job leaves to the services.
const reserve = 256 << 20

var errFull = errors.New("the disk with the volumes has no room for the copy")

func (n *node) full() bool {
	var disk unix.Statfs_t
	return unix.Statfs(n.dir, &disk) == nil && disk.Bavail*uint64(disk.Bsize) < reserve
}

// whileRoom returns a context that ends before the disk is full.
func (n *node) whileRoom(ctx context.Context) (_ context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(ctx)
	go func() {
		for backoff.Sleep(ctx, 200*time.Millisecond) == nil {
			if n.full() {
				cancel(errFull)
			}
		}
	}()
	return ctx, func() { cancel(nil) }
}

// HasFiles reports whether a folder exists and is not empty.
func HasFiles(folder string) (bool, error) {
	f, err := os.Open(folder)
	if err == nil {
		defer f.Close()
		_, err = f.Readdirnames(1)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, fs.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}
