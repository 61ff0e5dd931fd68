package volumebackups

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"devctl/internal/backup"
)

// tree has the content of each file. That of a link starts with "-> ".
type tree map[string]string

func (files tree) write(t *testing.T, folder string) {
	t.Helper()
	for name, content := range files {
		file := filepath.Join(folder, name)
		err := os.MkdirAll(filepath.Dir(file), 0o755)
		if target, isLink := strings.CutPrefix(content, "-> "); isLink {
			err = errors.Join(err, os.Symlink(target, file))
		} else {
			err = errors.Join(err, os.WriteFile(file, []byte(content), 0o644))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

func (files tree) check(t *testing.T, folder string) {
	t.Helper()
	got := tree{}
	_ = filepath.WalkDir(folder, func(file string, _ fs.DirEntry, _ error) error { // a missing folder is empty
		name := strings.TrimPrefix(file, folder+"/")
		if target, err := os.Readlink(file); err == nil {
			got[name] = "-> " + target
		} else if content, err := os.ReadFile(file); err == nil {
			got[name] = string(content)
		}
		return nil
	})
	if diff := cmp.Diff(files, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", folder, diff)
	}
}

// mergeOn returns a node with the volume data, and a job for files that were picked from its backup.
func mergeOn(t *testing.T, path string, live, picked tree) (*node, Job) {
	if runtime.GOOS != "linux" {
		t.Skip("a merge needs renameat2, which only Linux has, and all nodes run Linux")
	}
	noProgram := func(context.Context, string, ...string) (string, error) { return "", nil }
	n := &node{dir: t.TempDir(), locks: t.TempDir(), services: services{output: noProgram}}
	v := backup.Volume{Name: "data", Snapshot: "0123abcd"}
	live.write(t, filepath.Join(n.dir, "data", top))
	picked.write(t, filepath.Join(n.picked(v, path), top))
	return n, Job{Step: Merge, Volumes: []backup.Volume{v}, Path: path}
}

func TestMerge(t *testing.T) {
	t.Parallel()
	const sqlite = "SQLite format 3\x00"
	outside := t.TempDir()
	for name, c := range map[string]struct {
		path                         string
		live, picked, want, replaced tree
		err                          string
	}{
		"a deleted file": {
			path: "a/b", live: tree{"a/new": "2"}, picked: tree{"a/b": "1"}, want: tree{"a/b": "1", "a/new": "2"},
		},
		"its directories are deleted too": {
			path: "a/b/c", live: tree{"new": "2"}, picked: tree{"a/b/c": "1"}, want: tree{"a/b/c": "1", "new": "2"},
		},
		"a directory keeps newer files": {
			path:   "a",
			live:   tree{"a/same": "1", "a/flipped": "x", "a/new": "2", "a/link": "-> same"},
			picked: tree{"a/same": "1", "a/flipped": "1", "a/latin\xe9": "1", "a/link": "-> same"},
			want:   tree{"a/same": "1", "a/flipped": "1", "a/latin\xe9": "1", "a/new": "2", "a/link": "-> same"},

			replaced: tree{"a/flipped": "x"},
		},
		"all deleted files": {
			path: ".", live: tree{"a": "1", "new": "2"}, picked: tree{"a": "1", "b": "1"},
			want: tree{"a": "1", "b": "1", "new": "2"},
		},
		"a link above the path": {
			path: "a/b", live: tree{"a": "-> " + outside}, picked: tree{"a/b": "1"}, want: tree{"a": "-> " + outside},
			err: `"a" is a link`,
		},
		"a link at the path": {
			path: "a", live: tree{"a": "-> " + outside}, picked: tree{"a/b": "1"}, want: tree{"a/b": "1"},
			replaced: tree{"a": "-> " + outside},
		},
		"a database gets no log of another time": {
			path:   "db",
			live:   tree{"db": sqlite, "db-wal": "new", "db-shm": "new"},
			picked: tree{"db": sqlite, "db-shm": "old"},
			want:   tree{"db": sqlite, "db-shm": "old"},

			replaced: tree{"db": sqlite, "db-wal": "new", "db-shm": "new"},
		},
		"other files have no log": {
			path: "trip", live: tree{"trip-journal": "new"}, picked: tree{"trip": "1", "trip-journal": "old"},
			want: tree{"trip": "1", "trip-journal": "new"},
		},
		"the backup lacks it": {
			path: "a", live: tree{"a": "2"}, picked: tree{"a-wal": "1"}, want: tree{"a": "2"}, err: ErrNoPath.Error(),
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, job := mergeOn(t, c.path, c.live, c.picked)
			if c.replaced != nil {
				job.Suffix = ".old"
			}

			err := n.merge(t.Context(), job)
			if (err == nil) != (c.err == "") || err != nil && !strings.Contains(err.Error(), c.err) {
				t.Errorf("got %v, want the error %q", err, c.err)
			}
			c.want.check(t, filepath.Join(n.dir, "data", top))
			c.replaced.check(t, filepath.Join(n.dir, "data.old", top))
			tree{}.check(t, outside)
		})
	}
}

func TestMergeOnlyReplacesWhatItCanKeep(t *testing.T) {
	t.Parallel()
	live := tree{"a/b": "newer"}
	n, job := mergeOn(t, "a", live, tree{"a/a": "1", "a/b": "1"})
	if err := n.merge(t.Context(), job); err == nil {
		t.Error("it needs no volume for the replaced file")
	}
	live.check(t, filepath.Join(n.dir, "data", top))
}

func TestMergeOutlastsWhatAServiceWritesAsItStops(t *testing.T) {
	t.Parallel()
	const sqlite = "SQLite format 3\x00"
	n, job := mergeOn(t, "db", tree{"db": sqlite + "bad"}, tree{"db": sqlite + "good"})
	job.Suffix, job.Users = ".replaced-1", []user{{Unit: "app-web-1.service"}}
	live := filepath.Join(n.dir, "data", top)

	var commands []string
	n.services = services{owedFile: filepath.Join(t.TempDir(), "owed"), output: func(_ context.Context, program string, args ...string) (string, error) {
		if program == "systemctl" && args[0] != "show" {
			commands = append(commands, args[0])
		}
		if program == "systemctl" && args[0] == "stop" {
			tree{"db": sqlite + "last", "db-wal": "last"}.write(t, live)
		}
		return "Id=app-web-1.service\nMainPID=7", nil
	}}

	if err := n.merge(t.Context(), job); err != nil || strings.Join(commands, " ") != "stop start" {
		t.Errorf("it has run %q: %v", commands, err)
	}
	tree{"db": sqlite + "good"}.check(t, live)
	tree{"db": sqlite + "last", "db-wal": "last"}.check(t, filepath.Join(n.dir, "data.replaced-1", top))
}

func TestMergeKeepsTheModesAboveThePath(t *testing.T) {
	t.Parallel()
	n, job := mergeOn(t, "a/b", tree{"a/b/new": "2"}, tree{"a/b/c": "1"})
	live := filepath.Join(n.dir, "data", top)
	err := errors.Join(os.Chmod(live+"/a", 0o700), os.Chmod(live+"/a/b", 0o700), n.merge(t.Context(), job))
	if err != nil {
		t.Fatal(err)
	}

	for name, isOld := range map[string]bool{"a": true, "a/b": false} {
		if stat, err := os.Stat(filepath.Join(live, name)); err != nil || (stat.Mode().Perm() == 0o700) != isOld {
			t.Errorf("%s has %v, %v", name, stat.Mode(), err)
		}
	}
}
