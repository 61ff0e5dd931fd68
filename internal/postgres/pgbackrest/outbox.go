package pgbackrest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup/wal"
	"devctl/internal/base/backoff"
	"devctl/internal/postgres"
)

// Outbox has what a copy has archived, until it is in the place for backups.
//
// The server's archive_command pushes each file into the repository. It then adds an empty file with the same name and time to
// ready. Confirm moves that to sent, and Sweep deletes both.
type Outbox struct {
	Volume
	Archive string
	dir     string
}

// The content of an outbox.
const (
	configFile = "pgbackrest.conf"
	repository = "repo"
	ready      = "ready"
	sent       = "sent"
	stopFile   = "lock/" + stanza + ".stop"
	// These are in the repository.
	logs    = "archive/" + stanza
	backups = "backup/" + stanza
)

// MaxWaiting is how many bytes of the log may wait for pgBackRest, and how many in the outbox. The rest is dropped.
const MaxWaiting = 1 << 30

// tick is how far the time of a file can be behind the clock.
const tick = 10 * time.Millisecond

func (o Outbox) path(names ...string) string { return path.Join(o.dir, path.Join(names...)) }

func (o Outbox) command(args ...string) []string {
	return append([]string{"pgbackrest", "--config=" + path.Join(postgres.Mount, o.path(configFile)), "--stanza=" + stanza}, args...)
}

func config(s api.PostgresServer) string {
	return fmt.Sprintf(`[global]
repo1-path=%[1]s/%[2]s
lock-path=%[1]s/%[3]s
log-level-file=off
log-level-console=warn
log-timestamp=n
compress-type=zst
archive-push-queue-max=%[4]d
start-fast=y
repo1-bundle=y
# A base backup can be restored without the log.
archive-copy=y
# The place for backups removes old ones.
expire-auto=n
repo1-retention-full=9999999

[%[5]s]
pg1-path=%[6]s
pg1-port=%[7]d
pg1-socket-path=/tmp
`, postgres.ArchiveDir(s), repository, path.Dir(stopFile), MaxWaiting, stanza, postgres.DataDir(s), postgres.Port(s))
}

// Prepare lets a running copy archive into the outbox, unless it already can.
func (o Outbox) Prepare(ctx context.Context, run Runner, s api.PostgresServer) error {
	want := config(s)
	written, _ := o.ReadFile(o.path(configFile))
	if _, err := o.Stat(o.path(repository, backups, "backup.info.copy")); err == nil && string(written) == want {
		return nil
	}
	if _, err := o.Stat(inVolume(postgres.DataDir(s))); err != nil { // the folder must be the copy's, not root's
		return err
	}
	err := errors.Join(o.MkdirAll(o.path(ready), 0o700), o.MkdirAll(o.path(sent), 0o700), o.WriteFile(o.path(configFile), []byte(want), 0o600), o.hand(o.dir))
	if err == nil {
		_, err = run(ctx, o.command("stanza-create", "--no-online")...) // this also works on a replica
	}
	return err
}

// Mark adds a commit to the log of a primary. The segment or tail with it ends after the returned time, and no earlier
// one does.
func Mark(ctx context.Context, run Runner) (time.Time, error) {
	at := time.Now().Add(2 * tick).Truncate(time.Millisecond)
	if err := backoff.Sleep(ctx, time.Until(at)); err != nil {
		return at, err
	}
	_, err := run.psql(ctx, "--command=SELECT pg_current_xact_id()")
	return at, err
}

// EndSegment lets a primary archive its current segment. It pads the segment, and commits wait until a replica has all of it.
func EndSegment(ctx context.Context, run Runner) error {
	_, err := run.psql(ctx, "--command=SELECT pg_switch_wal()")
	return err
}

// File is a file that PostgreSQL has archived, or a tail of its current segment.
type File struct {
	Archive string    `json:"archive"`
	Name    string    `json:"name"`
	Time    time.Time `json:"time"` // of its last change
	// From and End are the offsets of a tail.
	From int `json:"from,omitempty"`
	End  int `json:"end,omitempty"`
}

// IsTail reports whether f is only a part of its segment.
func (f File) IsTail() bool { return f.End > 0 }

var fileName = regexp.MustCompile(`^[0-9A-F]{8,24}(\.[0-9A-Za-z.]+)?$`)

// names returns the files in ready or sent, oldest first.
func (o Outbox) names(folder string) (out []string) {
	files, _ := fs.ReadDir(o.FS(), o.path(folder)) // an outbox that is not prepared has none
	for _, f := range files {
		if fileName.MatchString(f.Name()) {
			out = append(out, f.Name())
		}
	}
	return out
}

// pushed returns where a file is in the repository. It is missing if pgBackRest has dropped it.
func (o Outbox) pushed(name string) (found []string) {
	files, _ := fs.Sub(o.FS(), o.path(repository)) // the path and the patterns are valid
	folder := name[:min(len(name), 16)]
	for _, pattern := range []string{name, folder + "/" + name, folder + "/" + name + "-*"} {
		more, _ := fs.Glob(files, logs+"/*/"+pattern)
		found = append(found, more...)
	}
	return found
}

func (o Outbox) describe(folder, name string) (File, error) {
	stat, err := o.Stat(o.path(folder, name))
	if err != nil {
		return File{}, err
	}
	return File{Archive: o.Archive, Name: name, Time: stat.ModTime().Add(tick).Truncate(time.Millisecond).UTC()}, nil
}

// Next returns the oldest file that waits, or nil.
func (o Outbox) Next() (*File, error) {
	for _, name := range o.names(ready) {
		if _, _, needed := wal.ParseFile(name); needed && len(o.pushed(name)) > 0 {
			f, err := o.describe(ready, name)
			return &f, err
		}
		if err := o.Confirm(name); err != nil {
			return nil, err
		}
	}
	return nil, nil
}

// WriteNext writes such a file as a tar file.
func (o Outbox) WriteNext(w io.Writer, f File) error {
	pushed := o.pushed(f.Name)
	if len(pushed) == 0 {
		return fmt.Errorf("%s was dropped", f.Name)
	}
	return o.pack(w, o.path(repository), pushed...)
}

// Confirm notes that a file is no longer needed here. It can be repeated.
func (o Outbox) Confirm(name string) error {
	if !fileName.MatchString(name) {
		return fmt.Errorf("invalid file name %q", name)
	}
	if err := o.Rename(o.path(ready, name), o.path(sent, name)); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Sweep deletes the confirmed files. It drops the newest of the others, until they take no more than limit bytes. A base backup needs
// both while it runs.
func (o Outbox) Sweep(limit int64) (dropped int, err error) {
	var size int64
	for _, name := range o.names(ready) {
		for _, file := range o.pushed(name) {
			if stat, err := o.Stat(o.path(repository, file)); err == nil {
				size += stat.Size()
			}
		}
		if size > limit {
			dropped, err = dropped+1, errors.Join(err, o.Confirm(name))
		}
	}
	for _, name := range o.names(sent) {
		for _, file := range append(o.pushed(name), path.Join("..", sent, name)) {
			err = errors.Join(err, o.RemoveAll(o.path(repository, file)))
		}
	}
	return dropped, errors.Join(err, o.removeEmptyFolders())
}

// removeEmptyFolders removes the folders of earlier segments. pgBackRest may be about to write into the last one.
func (o Outbox) removeEmptyFolders() error {
	folders, err := fs.Glob(o.FS(), o.path(repository, logs, "*/????????????????"))
	folders = slices.DeleteFunc(folders, func(name string) bool { return path.Ext(name) != "" })
	for _, folder := range folders[:max(len(folders)-1, 0)] {
		_ = o.Remove(folder) // it fails if there are files
	}
	return err
}
