package dump

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"net/url"
	"regexp"
	"strconv"
	"strings"
)

// These scripts load their input into the database $2, as the user $1. With \restrict, psql runs none of a file's own
// commands, which could log in as the superuser.
const (
	loadArchive = `pg_restore --exit-on-error --no-owner --no-privileges --no-tablespaces --no-publications \
  --no-subscriptions --username="$1" --dbname="$2"`
	loadSQL = `sql --username="$1" --dbname="$2" --command="\\restrict $3" --file=- >/dev/null`
	// loadServer reads a password, and dumps the URL $3. The output has the counts of dd.
	loadServer = `IFS= read -r password
exec 3>&1
PGPASSWORD=$password PGCONNECT_TIMEOUT=20 env -u PGHOST -u PGPORT -u PGOPTIONS \
  pg_dump --no-password --format=custom --compress=none --dbname="$3" | dd bs=64K status=progress 2>&3 | ` + loadArchive
)

// FromFile returns the source for SQL, or for an archive of pg_dump. Both may be compressed with gzip.
func FromFile(file io.Reader) Source {
	return func(ctx context.Context, db Database, into string) error {
		data, err := uncompressed(io.TeeReader(file, &counter{report: db.Progress}))
		if err != nil {
			return err
		}
		const tarMagic = 257
		switch head, err := data.Peek(512); {
		case err != nil && err != io.EOF:
			return fmt.Errorf("read the file: %w", err)
		case bytes.HasPrefix(head, []byte("PGDMP")), bytes.HasPrefix(head[min(tarMagic, len(head)):], []byte("ustar\x00")):
			return db.feed(ctx, loadArchive+"; cat >/dev/null", into, func(w io.Writer) error {
				_, err := data.WriteTo(w)
				return err
			})
		case bytes.IndexByte(head, 0) >= 0:
			return errors.New("the file is neither SQL nor an archive of pg_dump; if it is compressed, unpack it")
		}
		return db.feed(ctx, loadSQL, into, func(w io.Writer) error { return adapt(w, data) })
	}
}

func uncompressed(file io.Reader) (*bufio.Reader, error) {
	data := bufio.NewReaderSize(file, bufferSize)
	if head, _ := data.Peek(2); string(head) != "\x1f\x8b" { // the next read has the error too
		return data, nil
	}
	unpacked, err := gzip.NewReader(data)
	if err != nil {
		return nil, fmt.Errorf("read the file: %w", err)
	}
	return bufio.NewReaderSize(unpacked, bufferSize), nil
}

// feed runs a script with what write writes. It fails unless all of that was sent.
func (db Database) feed(ctx context.Context, script, into string, write func(io.Writer) error) error {
	r, w := io.Pipe()
	defer r.Close()
	written := make(chan error, 1)
	go func() {
		written <- write(w)
		w.Close()
	}()
	err := db.run(ctx, r, io.Discard, script, db.Name, into, rand.Text())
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
	return func(ctx context.Context, db Database, into string) error {
		err := db.run(ctx, strings.NewReader(password+"\n"), ddCounts(db.Progress), loadServer, db.Name, into, u.String())
		if err != nil && strings.Contains(err.Error(), "pg_dump: error: connection to server") {
			return fmt.Errorf("%w\nif only this machine reaches that server, run pg_dump here and import its file", err)
		}
		return err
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
