package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"devctl/internal/backup/wal"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/jsonfile"
	"devctl/internal/base/version"
)

// Repair replaces the damaged and the missing files in the folder with intact ones of the peers, and returns their
// paths. It only reads the files that were written after since. A file stays as it is until its replacement is checked.
func (c CatchUp) Repair(ctx context.Context, since time.Time) (repaired []string, err error) {
	r := &repair{CatchUp: c, since: since}
	names, err := c.Dir.names()
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		r.backup(ctx, name)
	}
	entries, err := c.Dir.indexed("")
	for _, e := range entries {
		r.entry(ctx, e)
	}
	return r.repaired, errors.Join(r.failed, err, ctx.Err())
}

// repair is one round of Repair.
type repair struct {
	CatchUp
	since    time.Time
	repaired []string
	failed   error // only the first, because a lost disk has thousands
}

// suspect reports whether a file is missing, or was written since the last round.
func (r *repair) suspect(path string) bool {
	stat, err := os.Stat(path)
	return err != nil || !stat.ModTime().Before(r.since)
}

// replace notes the result of write, unless the rule has removed the index file that stands for path in the meantime.
func (r *repair) replace(ctx context.Context, path, index string, write func() error) {
	if _, err := os.Stat(index); err != nil || ctx.Err() != nil {
		return
	}
	err := os.MkdirAll(filepath.Dir(path), 0o700)
	if err == nil {
		err = write()
	}
	if err == nil {
		r.repaired = append(r.repaired, path)
	} else if r.failed == nil {
		r.failed = fmt.Errorf("repair %s: %w", path, err)
	}
}

func (r *repair) backup(ctx context.Context, name string) {
	info, readable := r.description(ctx, name)
	if !readable {
		return
	}
	for number := range info.Files() {
		path := r.Dir.file(name, number)
		if ctx.Err() == nil && r.suspect(path) && checkFile(ctx, r.Dir, info, number) != nil {
			r.replace(ctx, path, r.Dir.info(name), func() error { return r.fetchFile(ctx, info, number) })
		}
	}
}

// description returns that of a backup, after its repair.
func (r *repair) description(ctx context.Context, name string) (info Info, readable bool) {
	path := r.Dir.info(name)
	own, unread := r.Dir.find(name)
	if _, newer := errors.AsType[*version.NewerError](unread); newer {
		return Info{}, false
	}
	if unread == nil && !r.suspect(path) {
		return own, true
	}
	all := append(Replicas{dirReplica{r.Dir}}, r.Peers...)
	agreed, err := all.Find(ctx, name)
	if unread == nil && (err != nil || sameData(own, agreed)) {
		return own, true
	}
	if unread == nil && !all.hasFiles(ctx, agreed) { // most copies may have the same damage
		return own, true
	}
	r.replace(ctx, path, path, func() error {
		if err != nil {
			return err
		}
		return errors.Join(jsonfile.Write(path, agreed), backdate(path, agreed.Time))
	})
	return agreed, err == nil
}

func (r *repair) fetchFile(ctx context.Context, info Info, number int) error {
	if err := r.Room(info.Files()[number].Size); err != nil {
		return err
	}
	return r.Peers.read(ctx, info, number, func(file io.Reader) error {
		return atomicfile.Fill(r.Dir.file(info.Name, number), 0o600, func(f *os.File) error {
			_, err := io.Copy(f, file)
			return err
		})
	})
}

func (r *repair) entry(ctx context.Context, e wal.Entry) {
	path := r.Dir.entry(LogDir, e)
	if ctx.Err() != nil || !r.suspect(path) || r.Dir.ReadEntries(ctx, []wal.Entry{e}, r.Cipher.check) == nil {
		return
	}
	r.replace(ctx, path, r.Dir.entry(LogIndexDir, e), func() error {
		return r.fetchEntry(ctx, e, func(content []byte) error { return atomicfile.Write(path, content, 0o600) })
	})
}

// dirReplica is a folder on this machine.
type dirReplica struct{ Dir }

func (d dirReplica) List(context.Context) ([]Info, error) { return d.Dir.List() }

func (d dirReplica) Check(ctx context.Context, info Info, number int) error {
	return checkFile(ctx, d.Dir, info, number)
}
