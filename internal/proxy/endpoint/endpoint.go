// Package endpoint keeps the stack's address at the right node where a cloud has to move it. keepalived or an election
// in etcd decides which node that is.
package endpoint

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"devctl/internal/base/atomicfile"
)

const (
	// lookInterval is how often a machine checks whether the address has arrived.
	lookInterval = 500 * time.Millisecond
	// guardInterval is how often it checks whether the address is still there.
	guardInterval = 2 * time.Second
	// moveTimeout is how long an accepted move may take before the machine requests it again.
	moveTimeout = 15 * time.Second
	// maxSilence is how long the last news from etcd count. Heartbeats arrive every second. It is shorter than moveTimeout, so a
	// machine notices the silence before it takes the address back.
	maxSilence = 10 * time.Second
)

// Cloud moves the address.
type Cloud interface {
	// Move requests that the address moves to this machine. It is safe to request it again.
	Move(ctx context.Context) error
	// Address returns the public address that this machine has now, according to the cloud, or "" for none.
	Address(ctx context.Context) (string, error)
}

// Keeper moves an address to this machine and keeps it there.
type Keeper struct {
	Address string
	Cloud   Cloud
	File    string // exists while the cloud confirms that this machine holds the address
	Log     *slog.Logger

	// Serves checks the load balancer of this machine. While it does not serve, the address may leave. Nil if Hold is
	// only called while it serves.
	Serves func(context.Context) error
	// Elsewhere reports whether another machine may hold the address, see Rival. Hold moves the address only once while
	// this is true. Otherwise two machines that cannot hear each other would take it from each other forever. Nil if only
	// one machine can be chosen.
	Elsewhere func() bool
}

// Rival returns the other machine that may hold the address, or "" if there is none. reported is the one that said so in
// etcd, and heard is when etcd last sent news. A machine without news must assume that it has a rival.
func Rival(reported string, heard time.Time) string {
	if time.Since(heard) > maxSilence {
		return "unknown"
	}
	return reported
}

// release removes the file that says that this machine holds the address.
func (k Keeper) release() {
	if err := Report(k.File, ""); err != nil {
		k.Log.Error("cannot remove the file of the address", "error", err)
	}
}

// Report writes text to a file for other processes on this machine. Without text, it removes the file.
func Report(file, text string) error {
	if text == "" {
		if err := os.Remove(file); !errors.Is(err, os.ErrNotExist) {
			return err
		}
		return nil
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	return atomicfile.Write(file, []byte(text+"\n"), 0o644)
}

// Reported returns the text of a file that Report wrote, or "" if there is none.
func Reported(file string) string {
	text, err := os.ReadFile(file)
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(text))
}
