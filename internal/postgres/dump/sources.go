package dump

import (
	"archive/tar"
	"bufio"
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// loadSQL loads its input into the database $2, as the user $1. With \restrict, psql runs none of a file's own
// commands, which could log in as the superuser.
const loadSQL = `sql --username="$1" --dbname="$2" --command="\\restrict $3" --file=- >/dev/null`

const utf8Mark = "\xef\xbb\xbf"

// errUTF16 refuses what devctl could convert, because the damage would go unnoticed.
var errUTF16 = errors.New(`the file is in UTF-16; PowerShell's ">" writes that, and may damage the data: ` +
	"dump it again with `pg_dump --file=FILE`, or convert intact SQL with `iconv -f UTF-16 -t UTF-8`")

// FromFile returns the source for SQL, for an archive of pg_dump, or for a tar file with a folder of pg_dump. Each may
// be compressed.
func FromFile(file io.Reader) Source {
	return func(ctx context.Context, l *load) error {
		data, err := uncompressed(io.TeeReader(file, &counter{report: l.Progress}))
		if err != nil {
			return err
		}
		send := func(w io.Writer) error {
			_, err := data.WriteTo(w)
			return err
		}
		const tarMagic = 257
		head, err := data.Peek(512)
		rest := head[min(tarMagic, len(head)):]
		isTarFormat := bytes.HasPrefix(head, []byte("toc.dat\x00")) && bytes.HasPrefix(rest, []byte("ustar\x00"))
		switch {
		case err != nil && err != io.EOF:
			return fmt.Errorf("read the file: %w", err)
		case startsWith(data, "PGDMP"), isTarFormat:
			return l.loadArchive(ctx, storeFile, send)
		case startsWith(data, "\xff\xfe"), startsWith(data, "\xfe\xff"):
			return errUTF16
		case bytes.IndexByte(head, 0) < 0:
			return l.loadSQL(ctx, data)
		case bytes.HasPrefix(rest, []byte("ustar")):
			return l.loadArchive(ctx, storeFolder, send)
		}
		return errors.New("the file is neither SQL nor an archive of pg_dump; if it is compressed, unpack it")
	}
}

// FromFolder returns the source for what pg_dump --format=directory has written.
func FromFolder(folder fs.FS) (Source, error) {
	if _, err := fs.Stat(folder, "toc.dat"); err != nil {
		return nil, err
	}
	return func(ctx context.Context, l *load) error {
		return l.loadArchive(ctx, storeFolder, func(w io.Writer) error {
			files := tar.NewWriter(io.MultiWriter(w, &counter{report: l.Progress}))
			return cmp.Or(files.AddFS(folder), files.Close())
		})
	}, nil
}

func (l *load) loadSQL(ctx context.Context, sql *bufio.Reader) error {
	return l.feed(ctx, loadSQL, func(w io.Writer) error { return adapt(w, sql, &l.filter) })
}

// loadArchive stores an archive with a script, and restores it.
func (l *load) loadArchive(ctx context.Context, store string, write func(io.Writer) error) error {
	if err := l.feed(ctx, store, write); err != nil {
		return err
	}
	return l.restoreArchive(ctx)
}

// feed runs a script with what write writes. It fails unless all of that was sent. $3 is a random key, and args
// follow it.
func (l *load) feed(ctx context.Context, script string, write func(io.Writer) error, args ...string) error {
	r, w := io.Pipe()
	defer r.Close()
	written := make(chan error, 1)
	go func() {
		written <- write(w)
		w.Close()
	}()
	err := l.script(ctx, r, io.Discard, script, append([]string{rand.Text()}, args...)...)
	select {
	case unread := <-written:
		return cmp.Or(unread, err)
	default:
		return cmp.Or(err, errors.New("the transfer has ended before the file"))
	}
}

// FromServer returns the source for the URL of another database. The primary's node connects to it.
func FromServer(address string) (Source, error) {
	u, err := url.Parse(address)
	if err != nil || u.Hostname() == "" || u.Fragment != "" { // the error would show the password
		return nil, errors.New("the URL must be like postgresql://USER:PASSWORD@HOST/DATABASE, with %XX for special characters")
	}
	password, has := u.User.Password()
	if has {
		u.User = url.User(u.User.Username())
	}
	if query := u.Query(); query.Has("password") {
		password = query.Get("password")
		query.Del("password")
		u.RawQuery = strings.ReplaceAll(query.Encode(), "+", "%20")
	}
	return func(ctx context.Context, l *load) error {
		err := l.script(ctx, strings.NewReader(password+"\n"), ddCounts(l.Progress), storeServer, u.String())
		if err != nil && strings.Contains(err.Error(), "pg_dump: error: connection to server") {
			return fmt.Errorf("%w\nif only this machine reaches that server, run pg_dump here and import its file", err)
		}
		if err != nil {
			return err
		}
		return l.restoreArchive(ctx)
	}, nil
}

// ddCounts reports the progress that dd prints.
type ddCounts func(int64)

var ddCount = regexp.MustCompile(`(\d+) bytes`)

func (report ddCounts) Write(p []byte) (int, error) {
	for _, found := range ddCount.FindAllSubmatch(p, -1) {
		count, _ := strconv.ParseInt(string(found[1]), 10, 64) // it has matched
		report(count)
	}
	return len(p), nil
}
