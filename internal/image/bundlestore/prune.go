package bundlestore

import (
	"errors"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/diskuse"
)

const (
	// keepUnused is how long a file stays after it was last needed. It also covers a deployment that still uploads.
	keepUnused = 24 * time.Hour
	// keepUnusedIfLow takes its place on a nearly full disk.
	keepUnusedIfLow = time.Hour
	// keepOwn is how many versions of each of devctl's images stay at any age. No deployment names etcd's image, or
	// those of an unfinished upgrade.
	keepOwn = 2
)

// stored is a file in a Dir.
type stored struct {
	key    string
	needed time.Time
}

// list returns all files, those that were needed last first.
func (d Dir) list() (all []stored, err error) {
	err = fs.WalkDir(os.DirFS(string(d)), ".", func(key string, entry fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = entry.Info()
		}
		if err == nil && !info.IsDir() {
			all = append(all, stored{key, info.ModTime()})
		}
		if errors.Is(err, fs.ErrNotExist) { // an upload has just ended
			return nil
		}
		return err
	})
	slices.SortFunc(all, func(a, b stored) int { return b.needed.Compare(a.needed) })
	return all, err
}

// prune deletes the images that were not needed for a long time, their layers, and the rests of broken uploads.
func (d Dir) prune() error {
	all, err := d.list()
	if err != nil {
		return err
	}
	age := keepUnused
	if size, free := diskuse.Space(string(d)); (api.FullDisk{Size: size, Free: free}).Low() {
		age = keepUnusedIfLow
	}

	used, versions := map[string]bool{}, map[string]int{}
	for _, file := range all {
		if isIndex := validKey.MatchString(file.key) && strings.HasSuffix(file.key, ".tar.gz"); !isIndex {
			continue
		}
		name := file.key[:strings.LastIndex(file.key, "-")+1]
		versions[name]++
		if isLatestOwn := path.Dir(file.key) == api.BucketImages && versions[name] <= keepOwn; !isLatestOwn {
			if err := d.deleteIfOld(file.key, age); err != nil {
				return err
			}
		}
		parts, _ := d.layersOf(file.key) // a deleted or damaged index keeps no layers
		for _, key := range append(parts, file.key) {
			used[key] = true
		}
	}
	for _, file := range all {
		if !used[file.key] {
			err = errors.Join(err, d.deleteIfOld(file.key, age))
		}
	}
	return err
}

// deleteIfOld reads the time again, because a deployment may just have asked for the file.
func (d Dir) deleteIfOld(key string, age time.Duration) error {
	file := filepath.Join(string(d), key)
	if info, err := os.Stat(file); err != nil || time.Since(info.ModTime()) < age {
		return nil
	}
	return os.RemoveAll(file)
}
