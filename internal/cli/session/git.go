package session

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"devctl/internal/base/jsonfile"
	"devctl/internal/base/lists"
	"devctl/internal/ops"
	"devctl/internal/ops/gitignore"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// KeepOutOfGit calls write for a file or a folder with secrets or data. It first makes git, builds and mounted folders
// leave that path out, and refuses to write if it cannot. The path's parent must exist.
func (s *Session) KeepOutOfGit(path string, write func() error) error {
	path = filepath.Clean(path)
	before, _ := os.Lstat(path) // it is usually new
	undo, err := gitignore.Add(s.Hard, path)
	if err != nil {
		err = fmt.Errorf("%s was not written, because your next commit could contain it: %w", path, err)
		return ops.WithNext(err, "name a path outside the repository")
	}

	added, err := s.recordExport(path, true)
	if err != nil && !errors.Is(err, fs.ErrNotExist) { // write reports a missing parent
		undo()
		err = fmt.Errorf("%s was not written, because your next build could contain it: %w", path, err)
		return ops.WithNext(err, "make devctl's data folder writable, or set DEVCTL_HOME to another one")
	}

	err = write()
	if err != nil && isUnchanged(path, before) { // it may be a file of the user
		undo()
		if added {
			_, _ = s.recordExport(path, false) // the error of write matters more
		}
		return err
	}

	if _, lost := s.recordExport(path, true); lost != nil { // another command may have dropped it while it did not exist
		lost = fmt.Errorf("%s is written, but your next build could contain it: %w", path, lost)
		return errors.Join(err, ops.WithNext(lost, "move it out of the project"))
	}
	return err
}

// KeepPrivate is KeepOutOfGit for a path that the user has chosen, and may mean to commit. So it only warns.
func (s *Session) KeepPrivate(path string) {
	if _, err := gitignore.Add(s.Hard, path); err != nil {
		s.Warnf("your next commit can contain %s: %s.", path, err)
		return
	}
	if _, err := s.recordExport(path, true); err != nil {
		s.Warnf("your next build can contain %s: %s.", path, err)
	}
}

// KeepImportPrivate is KeepPrivate for a file from which secrets are read. A stack may need one with a name such as
// .env.prod, for which other rules apply.
func (s *Session) KeepImportPrivate(file string) {
	name := filepath.Base(file)
	info, err := os.Lstat(file)
	if err == nil && info.Mode().IsRegular() && name != stacks.DefaultEnvFile && name != stacks.OwnEnvFile(s.Global.Stack) {
		s.KeepPrivate(file)
	}
}

// isUnchanged reports whether a path is missing, or as it was. before is nil if it was missing.
func isUnchanged(path string, before fs.FileInfo) bool {
	now, err := os.Lstat(path)
	return err != nil || before != nil && os.SameFile(before, now) && now.ModTime().Equal(before.ModTime())
}

// ignoreAccessFiles keeps the command's access file, and those in the repository's folder, out of commits. Builds
// recognize them by their content.
func (s *Session) ignoreAccessFiles() error {
	paths := s.accessPaths()
	if s.Global.Access != "" {
		paths = lists.Union(paths, []string{filepath.Clean(s.Global.Access)})
	}

	for _, path := range paths {
		if _, err := os.Stat(path); err != nil { // bindAccess reports it
			continue
		}
		if _, err := gitignore.Add(s.Hard, path); err != nil {
			err = fmt.Errorf("the access file %s is secret, and your next commit could contain it: %w", path, err)
			return ops.WithNext(err, "move it out of the repository; if it was pushed, an admin revokes it with `devctl access revoke`")
		}
	}
	return nil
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

// recordExport adds a path to these or removes it, and forgets the deleted ones. It reports whether the path was new.
func (s *Session) recordExport(path string, secret bool) (isNew bool, err error) {
	if path, err = physicalPath(path); err != nil {
		return false, err
	}
	kept := s.exports()
	isNew = !slices.Contains(kept, path)
	kept = slices.DeleteFunc(kept, func(old string) bool {
		_, err := os.Lstat(old)
		return old == path || errors.Is(err, fs.ErrNotExist)
	})
	if secret {
		kept = append(kept, path)
	}

	file, err := s.exportsFile()
	if err != nil {
		return false, err
	}
	if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
		return false, err
	}
	return isNew, jsonfile.Write(file, kept)
}

// physicalPath returns an absolute path without symbolic links. Only its parent must exist.
func physicalPath(path string) (string, error) {
	path, err := filepath.Abs(path)
	if err != nil {
		return "", err
	}
	if physical, err := filepath.EvalSymlinks(path); err == nil {
		return physical, nil
	}
	parent, err := filepath.EvalSymlinks(filepath.Dir(path))
	return filepath.Join(parent, filepath.Base(path)), err
}
