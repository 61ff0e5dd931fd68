package pgbackrest

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"time"

	"devctl/internal/base/backoff"
)

// stopTimeout is the time limit for ending a base backup.
const stopTimeout = 30 * time.Second

// TakeBase takes a base backup of a primary into the outbox, and returns its last segment. Sweep must not run meanwhile.
func (o Outbox) TakeBase(ctx context.Context, run Runner) (File, error) {
	if err := errors.Join(o.stop(ctx, run), o.RemoveBase()); err != nil { // of a process that was killed
		return File{}, err
	}
	if _, err := run(ctx, o.command("backup", "--type=full")...); err != nil {
		return File{}, errors.Join(err, o.stop(context.WithoutCancel(ctx), run))
	}
	text, err := run(ctx, o.command("info", "--output=json")...)
	if err != nil {
		return File{}, err
	}
	var stanzas []struct {
		Backup []struct{ Archive struct{ Stop string } }
	}
	if err := json.Unmarshal([]byte(text), &stanzas); err != nil || len(stanzas) != 1 || len(stanzas[0].Backup) != 1 {
		return File{}, fmt.Errorf("pgBackRest does not describe one backup: %.200q", text)
	}
	return o.await(ctx, stanzas[0].Backup[0].Archive.Stop)
}

// stop ends a base backup that runs. It is in the server's container, so it outlives the process that has started it.
func (o Outbox) stop(ctx context.Context, run Runner) error {
	if locks, _ := fs.Glob(o.FS(), o.path(path.Dir(stopFile), "*-backup*")); len(locks) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	_, err := run(ctx, o.command("stop", "--force")...)
	return errors.Join(err, o.RemoveAll(o.path(stopFile)))
}

// await describes a file that pgBackRest already has. The rest of archive_command may still run.
func (o Outbox) await(ctx context.Context, name string) (File, error) {
	ctx, cancel := context.WithTimeout(ctx, stopTimeout)
	defer cancel()
	for {
		for _, folder := range []string{ready, sent} {
			if f, err := o.describe(folder, name); err == nil {
				return f, nil
			}
		}
		if err := backoff.Sleep(ctx, 100*time.Millisecond); err != nil {
			return File{}, fmt.Errorf("wait until segment %s is archived: %w", name, err)
		}
	}
}

// WriteBase writes the base backup as a tar file.
func (o Outbox) WriteBase(w io.Writer) error {
	return o.pack(w, o.path(repository), logs+"/archive.info", backups)
}

// RemoveBase removes what a base backup has left, whether it is complete or not.
func (o Outbox) RemoveBase() error {
	files, _ := fs.ReadDir(o.FS(), o.path(repository, backups)) // an outbox that is not prepared has none
	err := o.RemoveAll(o.path(stopFile))
	for _, f := range files {
		if !f.Type().IsRegular() { // pgBackRest corrects its list of backups
			err = errors.Join(err, o.RemoveAll(o.path(repository, backups, f.Name())))
		}
	}
	return err
}
