package session

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"devctl/internal/base/jsonfile"
	"devctl/internal/ops/gitignore"
	"devctl/internal/ops/host"
)

// KeepOutOfGit makes git ignore a file with keys or passwords that a command has written, also after an interruption.
// Builds and mounted folders leave it out too.
func (d *Session) KeepOutOfGit(file string) {
	if err := gitignore.Add(d.Hard, file); err != nil {
		d.Warnf("%s is secret, and your next commit may contain it: %v. Move it out of the repository.", file, err)
	}
	if file == d.Global.Access { // builds recognize it
		return
	}
	if err := d.recordExport(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		d.Warnf("%s is secret, and your next build may contain it: %v. Move it out of the project.", file, err)
	}
}

func (d *Session) exportsFile() (string, error) {
	home, err := host.DataDir(d.Getenv)
	return filepath.Join(home, "exports.json"), err
}

// exports returns the paths of the secret files and folders that commands have written on this machine.
func (d *Session) exports() (paths []string) {
	if file, err := d.exportsFile(); err == nil {
		_ = jsonfile.Read(file, &paths) // most machines have none
	}
	return paths
}

// recordExport adds a path to these, and forgets the deleted ones.
func (d *Session) recordExport(path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return err
	}
	kept := slices.DeleteFunc(d.exports(), func(old string) bool {
		_, err := os.Lstat(old)
		return old == path || errors.Is(err, fs.ErrNotExist)
	})

	file, err := d.exportsFile()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return jsonfile.Write(file, append(kept, path))
}
