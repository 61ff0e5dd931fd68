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
func (s *Session) KeepOutOfGit(file string) {
	if err := gitignore.Add(s.Hard, file); err != nil {
		s.Warnf("%s is secret, and your next commit may contain it: %v. Move it out of the repository.", file, err)
	}
	if file == s.Global.Access { // builds recognize it
		return
	}
	if err := s.recordExport(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Warnf("%s is secret, and your next build may contain it: %v. Move it out of the project.", file, err)
	}
}

func (s *Session) exportsFile() (string, error) {
	home, err := host.DataDir(s.Getenv)
	return filepath.Join(home, "exports.json"), err
}

// exports returns the paths of the secret files and folders that commands have written on this machine.
func (s *Session) exports() (paths []string) {
	if file, err := s.exportsFile(); err == nil {
		_ = jsonfile.Read(file, &paths) // most machines have none
	}
	return paths
}

// recordExport adds a path to these, and forgets the deleted ones.
func (s *Session) recordExport(path string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	if path, err = filepath.EvalSymlinks(path); err != nil {
		return err
	}
	kept := slices.DeleteFunc(s.exports(), func(old string) bool {
		_, err := os.Lstat(old)
		return old == path || errors.Is(err, fs.ErrNotExist)
	})

	file, err := s.exportsFile()
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return err
	}
	return jsonfile.Write(file, append(kept, path))
}
