package serverstore

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"sync/atomic"
	"time"

	"devctl/internal/backup"
	"devctl/internal/clouds/servers/shell"
)

// folder is a folder on a server. One that does not exist is empty.
type folder struct {
	server, path string
	run          runner
}

// runner runs a command on a server.
type runner func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error

// absenceLasts is how long a server that has not answered is left out. Each wait for a dead one is long.
const absenceLasts = 10 * time.Minute

// skipWhileAway returns a runner that repeats the error of a server that is away.
func skipWhileAway(run runner) runner {
	type absence struct {
		since time.Time
		err   error
	}
	var last atomic.Pointer[absence]
	return func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
		if away := last.Load(); away != nil && time.Since(away.since) < absenceLasts {
			return away.err
		}
		err := run(ctx, stdin, stdout, argv...)
		if errors.Is(err, shell.ErrUnreachable) && ctx.Err() == nil {
			last.Store(&absence{time.Now(), err})
		}
		return err
	}
}

// Scripts for a server. $1 is the folder, and $2 a path in it.
const (
	printFile  = `cat "$1/$2"`
	printSum   = `[ ! -e "$1/$2" ] || sha256sum <"$1/$2"`
	printNames = `[ ! -d "$1/$2" ] || ls "$1/$2"`
	// packNamed reads the names from its input.
	packNamed = `cd "$1/$2"; tar -cf - --hard-dereference --verbatim-files-from -T -`
	// packMatching takes $2 as a pattern.
	packMatching = `[ -d "$1" ] || exit 0; cd "$1"; set -- $2; [ ! -e "$1" ] || tar -cf - "$@"`
)

// output is that of a running script.
type output struct {
	*io.PipeReader
	stop context.CancelFunc
}

func (o output) Close() error {
	o.stop()
	return o.PipeReader.Close()
}

// start runs a script. Its output ends with an error if it fails.
func (f folder) start(ctx context.Context, script, below string, stdin io.Reader) io.ReadCloser {
	ctx, stop := context.WithCancel(ctx)
	r, w := io.Pipe()
	go func() {
		err := f.run(ctx, stdin, w, "sh", "-euc", script, "read", f.path, below)
		if err != nil {
			err = fmt.Errorf("read %s on %s: %w", f.path, f.server, err)
		}
		w.CloseWithError(err)
	}()
	return output{r, stop}
}

// names lists a folder below f.
func (f folder) names(ctx context.Context, below string) ([]string, error) {
	out := f.start(ctx, printNames, below, nil)
	defer out.Close()
	text, err := io.ReadAll(out)
	return strings.Fields(string(text)), err
}

// check fails unless a file has this SHA-256. The server reads it, so it need not travel twice.
func (f folder) check(ctx context.Context, file, want string) error {
	out := f.start(ctx, printSum, file, nil)
	defer out.Close()
	text, err := io.ReadAll(out)
	got, _, _ := strings.Cut(string(text), " ")
	switch {
	case err != nil:
		return err
	case got == "":
		return fmt.Errorf("%s on %s: %w", file, f.server, fs.ErrNotExist)
	case got != want:
		return fmt.Errorf("%s on %s is %w: its SHA-256 is %s, want %s", file, f.server, backup.ErrDamaged, got, want)
	}
	return nil
}

// parseAll reads the small files that match a pattern, with one login. If some are damaged, it also returns the others.
func (f folder) parseAll[T any](ctx context.Context, pattern string, parse func([]byte) (T, error)) (all []T, err error) {
	out := f.start(ctx, packMatching, pattern, nil)
	defer out.Close()
	var unparsed error
	var names backup.Unreadable
	for archive := tar.NewReader(out); ; {
		file, err := archive.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return nil, err
		}
		text, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
		if one, err := parse(text); err == nil {
			all = append(all, one)
		} else {
			unparsed = errors.Join(unparsed, fmt.Errorf("read %s on %s: %w", f.path, f.server, err))
			names = append(names, strings.TrimSuffix(path.Base(file.Name), ".json"))
		}
	}

	if unparsed != nil {
		unparsed = fmt.Errorf("%w: %w", names, unparsed)
	}
	_, err = io.Copy(io.Discard, out) // tar may have skipped a file
	return all, errors.Join(unparsed, err)
}
