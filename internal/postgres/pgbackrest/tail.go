package pgbackrest

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup/wal"
	"devctl/internal/postgres"
)

// tails is the folder of a restore's repository with the tails of its last segment.
const tails = "tails"

// endOfLog prints the time in milliseconds, and then the segment and the offset up to which the log is on the disk. If
// PostgreSQL has only flushed a part, a message flushes the rest. So the offset is always the end of a record.
const endOfLog = `SELECT floor(extract(epoch FROM statement_timestamp()) * 1000), file_name, file_offset
	FROM pg_current_wal_flush_lsn() flushed, pg_walfile_name_offset(CASE flushed
		WHEN pg_current_wal_insert_lsn() THEN flushed ELSE pg_logical_emit_message(false, 'devctl', '', true) END)`

// Tail describes all that a primary has written to its current segment. It has each commit before its time.
func (o Outbox) Tail(ctx context.Context, run Runner) (File, error) {
	row, err := run.psql(ctx, "--command="+endOfLog)
	if err != nil {
		return File{}, fmt.Errorf("find the end of the log: %w", err)
	}

	tail, millis := File{Archive: o.Archive}, int64(0)
	if _, err := fmt.Sscan(row, &millis, &tail.Name, &tail.End); err != nil || !fileName.MatchString(tail.Name) {
		return File{}, fmt.Errorf("unknown end of the log: %.100q", row)
	}
	tail.Time = time.UnixMilli(millis).UTC()
	return tail, nil
}

// inLog returns the path of a file in PostgreSQL's own folder for the log.
func (o Outbox) inLog(name string) string {
	return path.Join(inVolume(postgres.DataDir(api.PostgresServer{Archive: o.Archive})), "pg_wal", name)
}

// Lags reports whether a complete file of the log waits, for archive_command or in the outbox.
func (o Outbox) Lags() bool {
	waiting, _ := fs.Glob(o.FS(), o.inLog("archive_status/*.ready")) // the pattern is valid
	return len(waiting) > 0 || len(o.names(ready)) > 0
}

// ReadTail returns the compressed bytes of a tail as a tar file.
func (o Outbox) ReadTail(tail File) (*bytes.Buffer, error) {
	segment, err := o.Open(o.inLog(tail.Name))
	if err != nil {
		return nil, err
	}
	defer segment.Close()

	var packed bytes.Buffer
	size := int64(tail.End - tail.From)
	zip, _ := gzip.NewWriterLevel(&packed, gzip.BestSpeed) // the level is valid
	_, err = io.CopyN(zip, io.NewSectionReader(segment, int64(tail.From), size), size)
	_, recycled := o.Stat(o.inLog(tail.Name)) // PostgreSQL renames a segment before it uses the file again
	if err := errors.Join(err, zip.Close(), recycled); err != nil {
		return nil, fmt.Errorf("read segment %s: %w", tail.Name, err)
	}

	var out bytes.Buffer
	files := tar.NewWriter(&out)
	name := fmt.Sprintf("%s/%s.%08d.gz", tails, tail.Name, tail.From)
	if err := files.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(packed.Len())}); err != nil {
		return nil, err
	}
	_, err = packed.WriteTo(files)
	return &out, errors.Join(err, files.Close())
}

// joinTails returns the lines of a script that turn the tails into the last segment, if that is not complete.
func (r Replay) joinTails() string {
	if r.End == 0 {
		return ""
	}
	file := path.Join(RepoDir, tails, r.Last.String())
	return fmt.Sprintf("gzip -dc %[1]s.*.gz >%[1]s\ntruncate --size=%[2]d %[1]s\n", file, wal.SegmentSize)
}

// archiveGet returns the command that copies a file of the log from the repository.
func archiveGet(name, to string) string {
	joined := fmt.Sprintf("cp %s %s 2>/dev/null", path.Join(RepoDir, tails, name), to)
	return joined + " || " + strings.Join(restoreCommand("archive-get", name, to), " ")
}
