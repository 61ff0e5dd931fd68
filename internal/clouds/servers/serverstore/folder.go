package serverstore

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
)

// folder is a folder on a server. One that does not exist is empty.
type folder struct {
	server, path string
	run          func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error
}

// Scripts for a server. $1 is the folder, and $2 a path in it.
const (
	printFile  = `cat "$1/$2"`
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
func (f folder) start(ctx context.Context, script, path string, stdin io.Reader) io.ReadCloser {
	ctx, stop := context.WithCancel(ctx)
	r, w := io.Pipe()
	go func() {
		err := f.run(ctx, stdin, w, "sh", "-euc", script, "read", f.path, path)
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

// parseAll reads the small files that match a pattern, with one login.
func parseAll[T any](ctx context.Context, f folder, pattern string, parse func([]byte) (T, error)) (all []T, err error) {
	out := f.start(ctx, packMatching, pattern, nil)
	defer out.Close()
	for archive := tar.NewReader(out); ; {
		if _, err := archive.Next(); errors.Is(err, io.EOF) {
			_, err = io.Copy(io.Discard, out) // tar may have skipped a file
			return all, err
		} else if err != nil {
			return nil, err
		}
		text, err := io.ReadAll(archive)
		if err != nil {
			return nil, err
		}
		one, err := parse(text)
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
}
