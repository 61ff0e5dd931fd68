package backup

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"devctl/internal/base/jsonfile"
	"devctl/internal/base/version"
)

// InfoDir is the folder in a Dir that contains the descriptions. It is small, so listing backups does not have to read
// them.
const InfoDir = "info"

const infoSuffix = ".json"

// Dir is a folder of backups. One process writes to it. Any number may read it.
type Dir string

func (d Dir) info(name string) string { return filepath.Join(string(d), InfoDir, name+infoSuffix) }

func (d Dir) file(name string, number int) string {
	return filepath.Join(string(d), name, FileName(number))
}

// unused returns an error unless a new backup can have this name.
func (d Dir) unused(name string) error {
	if _, err := Begun(name); err != nil {
		return err
	}
	if _, err := os.Stat(d.info(name)); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, fmt.Errorf("backup %s exists already", name))
	}
	return nil
}

// Write stores one file, counted from 0. The backup exists only after Finish.
func (d Dir) Write(ctx context.Context, name string, number int, file io.Reader) (kept File, err error) {
	// A request that broke off starts no backup: if its clock was ahead, prepare would remove the current one.
	in := bufio.NewReader(file)
	if _, err := in.Peek(1); err != nil && !errors.Is(err, io.EOF) {
		return File{}, fmt.Errorf("write a backup: %w", err)
	}
	if err := d.prepare(name); err != nil {
		return File{}, err
	}
	path := d.file(name, number)
	// Do not write to path itself: a leader that was replaced may still write the same file.
	f, err := os.CreateTemp(filepath.Dir(path), unfinished+"*") // 0600
	if err != nil {
		return File{}, fmt.Errorf("write a backup: %w", err)
	}
	kept, err = Copy(f, in)
	if err == nil {
		err = errors.Join(ctx.Err(), f.Sync(), d.unused(name))
	}
	if err = errors.Join(err, f.Close()); err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return File{}, errors.Join(fmt.Errorf("write a backup to %s: %w", path, err), os.Remove(f.Name())) // frees the space on a full disk
	}
	return kept, nil
}

// unfinished is the prefix of files that are still being written.
const unfinished = ".shard-"

// prepare creates the folder of a backup. It removes what earlier, unfinished backups have left.
func (d Dir) prepare(name string) error {
	if err := d.unused(name); err != nil {
		return err
	}
	if d.started(name) {
		return nil
	}
	if err := os.MkdirAll(filepath.Join(string(d), InfoDir), 0o700); err != nil {
		return fmt.Errorf("create the folder of backups: %w", err)
	}
	if err := os.Chmod(string(d), 0o700); err != nil {
		return fmt.Errorf("close the folder of backups: %w", err)
	}
	if err := d.clean(name); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(string(d), name), 0o700); err != nil {
		return fmt.Errorf("create the folder of a backup: %w", err)
	}
	return nil
}

// started reports whether a backup has its folder.
func (d Dir) started(name string) bool {
	_, err := os.Stat(filepath.Join(string(d), name))
	return err == nil
}

// abandonedAfter is how long the folder of an unfinished backup may stay unchanged, whatever time its name claims.
const abandonedAfter = 24 * time.Hour

// clean removes the unfinished backups that started before the current one, and abandoned ones.
// Later ones stay: a request may be served late, while the next backup is being written.
func (d Dir) clean(current string) error {
	entries, err := os.ReadDir(string(d))
	if err != nil {
		return fmt.Errorf("look for unfinished backups: %w", err)
	}
	for _, e := range entries {
		if d.unused(e.Name()) != nil { // complete, or not a backup
			continue
		}
		folder, err := e.Info()
		abandoned := err == nil && time.Since(folder.ModTime()) > abandonedAfter
		if e.Name() < current || abandoned { // names sort by time
			if err := os.RemoveAll(filepath.Join(string(d), e.Name())); err != nil {
				return fmt.Errorf("remove an unfinished backup: %w", err)
			}
		}
	}
	return nil
}

// Finish turns the written files into a backup.
func (d Dir) Finish(_ context.Context, i Info) error {
	prepare := d.unused
	if len(i.Files()) == 0 {
		prepare = d.prepare
	}
	if err := prepare(i.Name); err != nil {
		return err
	}
	for number, f := range i.Files() {
		stat, err := os.Stat(d.file(i.Name, number))
		if err != nil {
			return fmt.Errorf("finish backup %s: %w", i.Name, err)
		}
		if stat.Size() != f.Size {
			return fmt.Errorf("finish backup %s: %s has %d bytes, want %d", i.Name, stat.Name(), stat.Size(), f.Size)
		}
	}
	left, err := filepath.Glob(filepath.Join(string(d), i.Name, unfinished+"*"))
	if err != nil {
		return fmt.Errorf("finish backup %s: %w", i.Name, err)
	}
	for _, file := range left { // of a process that was killed
		if err := os.Remove(file); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("finish backup %s: %w", i.Name, err)
		}
	}
	if err := jsonfile.Write(d.info(i.Name), i); err != nil {
		return fmt.Errorf("describe backup %s: %w", i.Name, err)
	}
	return nil
}

// List describes all backups, newest first. A folder that does not exist has none.
func (d Dir) List() ([]Info, error) {
	names, err := d.names()
	if err != nil {
		return nil, err
	}
	var all []Info
	for _, name := range names {
		i, err := d.find(name)
		if err != nil {
			return nil, err
		}
		all = append(all, i)
	}
	Sort(all)
	return all, nil
}

// names returns those of the backups that have a description.
func (d Dir) names() (names []string, err error) {
	entries, err := os.ReadDir(filepath.Join(string(d), InfoDir))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list backups: %w", err)
	}
	for _, e := range entries {
		name, found := strings.CutSuffix(e.Name(), infoSuffix)
		if _, err := Begun(name); err == nil && found { // others are files that a killed process left
			names = append(names, name)
		}
	}
	return names, nil
}

func (d Dir) find(name string) (Info, error) {
	text, err := os.ReadFile(d.info(name))
	if err != nil {
		return Info{}, fmt.Errorf("read the description of backup %s: %w", name, err)
	}
	info, err := ParseInfo(text)
	if _, newer := errors.AsType[*version.NewerError](err); newer {
		return Info{}, err
	}
	if err != nil {
		return Info{}, fmt.Errorf("%w; copy %s again, or move it away", err, d.info(name))
	}
	return info, nil
}

// Find describes one backup. The error is fs.ErrNotExist if there is no backup of that name.
func (d Dir) Find(_ context.Context, name string) (Info, error) {
	if _, err := Begun(name); err != nil { // the name comes from a request
		return Info{}, fmt.Errorf("%w: %w", err, fs.ErrNotExist)
	}
	return d.find(name)
}

// Open opens one file, counted from 0.
func (d Dir) Open(_ context.Context, i Info, number int) (io.ReadCloser, error) {
	return os.Open(d.file(i.Name, number))
}

// CheckSize implements Place.
func (d Dir) CheckSize(_ context.Context, i Info, number int) error {
	stat, err := os.Stat(d.file(i.Name, number))
	if err != nil {
		return err
	}
	return i.Files()[number].CompareSize(stat.Size())
}
