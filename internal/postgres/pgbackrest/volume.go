// Package pgbackrest runs pgBackRest in the volume of one copy of a PostgreSQL server. Its repository there is only an outbox: the
// files travel on as tar files, and a restore unpacks some of these into a new repository.
package pgbackrest

import (
	"archive/tar"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"strings"

	"devctl/api"
	"devctl/internal/postgres"
)

// Volume is the volume of a copy. The copy's programs can change its files, so no link may lead out of it.
type Volume struct{ *os.Root }

// Runner runs a program as the server's user, with the volume at postgres.Mount. Its error contains what the program has said.
type Runner func(ctx context.Context, args ...string) (output string, err error)

// stanza is pgBackRest's name for the server.
const stanza = "db"

// inVolume turns a path of the programs into one of a Volume.
func inVolume(mounted string) string { return strings.TrimPrefix(mounted, postgres.Mount+"/") }

// Outbox returns that of an archive.
func (v Volume) Outbox(archive string) Outbox {
	return Outbox{v, archive, inVolume(postgres.ArchiveDir(api.PostgresServer{Archive: archive}))}
}

// Archives returns the IDs of the archives that have a folder, oldest first.
func (v Volume) Archives() (out []string) {
	folders, _ := fs.ReadDir(v.FS(), ".") // the next call tries again
	for _, f := range folders {
		if f.IsDir() && f.Name()[0] >= '0' && f.Name()[0] <= '9' {
			out = append(out, f.Name())
		}
	}
	return out
}

// RunSQL runs statements on a primary, without a password and without waiting for replicas.
func (v Volume) RunSQL(ctx context.Context, run Runner, sql string) error {
	const file = "run.sql" // arguments would show the hashes of passwords
	if err := errors.Join(v.WriteFile(file, []byte(sql), 0o600), v.hand(file)); err != nil {
		return err
	}
	_, err := run.psql(ctx, "--file="+path.Join(postgres.Mount, file))
	return errors.Join(err, v.Remove(file))
}

// psql runs a command or a file, and returns its rows. It does not wait for replicas, which may be down.
func (run Runner) psql(ctx context.Context, what string) (string, error) {
	return run(ctx, "psql", "--no-psqlrc", "--quiet", "--tuples-only", "--no-align", "--field-separator= ",
		"--set=ON_ERROR_STOP=1", "--dbname=postgres", "--command=SET synchronous_commit = local", what)
}

// hand gives a folder with its content to the server's user.
func (v Volume) hand(folder string) error {
	return fs.WalkDir(v.FS(), folder, func(name string, _ fs.DirEntry, err error) error {
		return errors.Join(err, v.Lchown(name, postgres.UID, postgres.UID))
	})
}

// pack writes files and folders of a repository as a tar file.
func (v Volume) pack(w io.Writer, repository string, names ...string) error {
	files := tar.NewWriter(w)
	for _, top := range names {
		err := fs.WalkDir(v.FS(), path.Join(repository, top), func(name string, entry fs.DirEntry, err error) error {
			if err != nil || !entry.Type().IsRegular() {
				return err
			}
			return v.packFile(files, name, strings.TrimPrefix(name, repository+"/"))
		})
		if err != nil {
			return err
		}
	}
	return files.Close()
}

func (v Volume) packFile(files *tar.Writer, name, as string) error {
	f, err := v.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	stat, err := f.Stat()
	if err == nil {
		err = files.WriteHeader(&tar.Header{Name: as, Mode: 0o600, Size: stat.Size()})
	}
	if err == nil {
		_, err = io.Copy(files, f)
	}
	return err
}
