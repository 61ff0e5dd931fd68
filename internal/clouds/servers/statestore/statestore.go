// Package statestore keeps one file on each of a stack's servers, and a lock for those who change it. It only needs
// SSH, so it works while devctl does not run there.
package statestore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/servers/install"
	"devctl/internal/clouds/servers/shell"
	"devctl/stacks"
)

// Server is one machine.
type Server struct {
	Name string
	// Run runs a command there as root.
	Run func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error
	// Dir has the file "owner", see install.OwnerFile. Uninstalling removes it, and so the copy.
	Dir string
	// LockFile only exists while the lock is held. It is outside Dir, which a new server lacks.
	LockFile string
}

// Of returns the servers of a spec, sorted by name.
func Of(spec *stacks.Spec) []Server {
	return lists.Map(spec.Servers.Names(), func(name string) Server {
		host := shell.Host{Target: spec.Servers[name].SSH}
		return Server{Name: name, Run: host.Run, Dir: install.Dir, LockFile: "/run/devctl-state.lock"}
	})
}

// requestTimeout limits each read and write.
const requestTimeout = time.Minute

func (s Server) script(ctx context.Context, stdin []byte, script string, args ...string) ([]byte, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, requestTimeout, shell.ErrUnreachable)
	defer cancel()
	var out bytes.Buffer
	err := s.Run(ctx, bytes.NewReader(stdin), &out, append([]string{"/bin/sh", "-euc", script, "devctl"}, args...)...)
	return out.Bytes(), err
}

// Found is what a server has.
type Found struct {
	Server
	Err   error  // why nothing is known
	Stack string // the name of the stack that is installed, or ""
	Data  []byte // of the file; empty if there is none
}

const readScript = `echo "$(sed -n 's/^STACK=//p' "$1/owner" 2>/dev/null)"; [ ! -e "$1/state" ] || cat "$1/state"`

// Read asks all servers at once. It changes nothing.
func Read(ctx context.Context, servers []Server) []Found {
	all := make([]Found, len(servers))
	var asking sync.WaitGroup
	for n, s := range servers {
		asking.Go(func() {
			all[n].Server = s
			out, err := s.script(ctx, nil, readScript, s.Dir)
			if err != nil {
				all[n].Err = fmt.Errorf("%s: %w", s.Name, err)
				return
			}
			stack, data, _ := bytes.Cut(out, []byte("\n"))
			all[n].Stack, all[n].Data = string(stack), data
		})
	}
	asking.Wait()
	return all
}

// writeScript gets the folder, the stack's ID, and the checksums of the old and the new file.
const writeScript = `umask 077
if ! grep -qsxF "STACK_ID=$2" "$1/owner"; then cat >/dev/null; echo foreign; exit; fi
cd "$1"
sum() { sha256sum <"$1" | cut -c 1-64; }
new=$(mktemp state.XXXXXX)
trap 'rm -f "$new"' EXIT
cat >"$new"
[ "$(sum "$new")" = "$4" ] || { echo "the file has not arrived completely" >&2; exit 1; }
sync "$new"
exec 8<.; flock 8
if [ -e state ] && [ "$(sum state)" != "$3" ] && [ "$(sum state)" != "$4" ]; then echo changed; exit; fi
mv "$new" state; sync .
echo written`

// ErrChanged means that another command has written the file since it was read.
var ErrChanged = errors.New("another machine has changed its copy meanwhile")

// Replace writes the file completely or not at all, and only over the one that was found. It reports false for a server
// on which the stack with this ID is not installed.
func (f *Found) Replace(ctx context.Context, stackID string, data []byte) (written bool, err error) {
	out, err := f.script(ctx, data, writeScript, f.Dir, stackID, checksum(f.Data), checksum(data))
	if err != nil {
		return false, fmt.Errorf("%s: %w", f.Name, err)
	}
	switch answer := strings.TrimSpace(string(out)); answer {
	case "written":
		f.Data = data
		return true, nil
	case "foreign":
		return false, nil
	case "changed":
		return false, fmt.Errorf("%s: %w", f.Name, ErrChanged)
	default:
		return false, fmt.Errorf("%s: unknown answer %.100q", f.Name, answer)
	}
}

func checksum(data []byte) string {
	sum := sha256.Sum256(data)
	return hex.EncodeToString(sum[:])
}
