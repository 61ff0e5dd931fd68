package backup_test

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
)

// noKeys is the data file of a Redis without keys.
const noKeys = "REDIS0010\xff\xa9\xfd7\xfe\x89\xa7~\xeb"

var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

// take writes a backup and removes old ones.
func take(t *testing.T, d backup.Dir, at time.Time, keep int) backup.Info {
	t.Helper()
	i := write(t, d, at)
	if err := d.Prune(backup.Rule{Keep: keep}, i.Name); err != nil {
		t.Fatal(err)
	}
	return i
}

// write writes one backup of two shards.
func write(t *testing.T, d backup.Store, at time.Time) backup.Info {
	t.Helper()
	i := backup.Info{Name: backup.Name(at), Time: at}
	for shard := range 2 {
		f, err := d.Write(t.Context(), i.Name, shard, strings.NewReader(noKeys))
		if err != nil {
			t.Fatal(err)
		}
		i.Shards = append(i.Shards, f)
	}
	if err := d.Finish(t.Context(), i); err != nil {
		t.Fatal(err)
	}
	return i
}

func list(t *testing.T, d backup.Dir) []backup.Info {
	t.Helper()
	all, err := d.List()
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestDir(t *testing.T) {
	t.Parallel()
	d := backup.Dir(filepath.Join(t.TempDir(), "backups"))
	if all := list(t, d); len(all) > 0 {
		t.Errorf("a folder that does not exist has %v", all)
	}
	first, second := take(t, d, noon, 2), take(t, d, noon.Add(time.Hour), 2)
	// Backups are not encrypted: see docs/concepts/security.md.
	if text, err := os.ReadFile(filepath.Join(string(d), first.Name, backup.FileName(0))); string(text) != noKeys {
		t.Errorf("the first file is %q, %v", text, err)
	}
	if diff := cmp.Diff([]backup.Info{second, first}, list(t, d)); diff != "" {
		t.Errorf("the backups are (-want +got):\n%s", diff)
	}

	// An unfinished backup is not listed, and removes no other.
	unfinished := backup.Name(noon.Add(2 * time.Hour))
	if _, err := d.Write(t.Context(), unfinished, 0, strings.NewReader(noKeys)); err != nil {
		t.Fatal(err)
	}
	if _, err := d.Write(t.Context(), unfinished, 1, strings.NewReader(noKeys[:12])); !errors.Is(err, io.ErrUnexpectedEOF) {
		t.Errorf("half a file gives %v", err)
	}
	if _, err := os.Stat(filepath.Join(string(d), unfinished, backup.FileName(1))); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("half a file stays: %v", err)
	}
	if err := d.Finish(t.Context(), backup.Info{Name: unfinished, Time: noon.Add(2 * time.Hour), Shards: second.Shards}); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a backup without its second file gives %v", err)
	}
	if diff := cmp.Diff([]backup.Info{second, first}, list(t, d)); diff != "" {
		t.Errorf("after an unfinished backup there are (-want +got):\n%s", diff)
	}

	third := take(t, d, noon.Add(3*time.Hour), 2)
	if diff := cmp.Diff([]backup.Info{third, second}, list(t, d)); diff != "" {
		t.Errorf("with one more there are (-want +got):\n%s", diff)
	}
	early := take(t, d, noon.Add(-time.Hour), 2) // by a clock that is behind
	if diff := cmp.Diff([]backup.Info{third, second, early}, list(t, d)); diff != "" {
		t.Errorf("with an early one there are (-want +got):\n%s", diff)
	}
	take(t, d, noon.Add(4*time.Hour), 2)
	second = third
	entries, err := os.ReadDir(string(d))
	if err != nil || len(entries) != 3 { // two backups, and the descriptions
		t.Errorf("the folder has %v: %v", entries, err)
	}
	file, err := d.Open(t.Context(), second, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	if got, err := backup.Copy(io.Discard, file); got != second.Shards[1] || err != nil {
		t.Errorf("the file is %+v, want %+v: %v", got, second.Shards[1], err)
	}
	for _, name := range []string{first.Name, "../" + second.Name, ""} {
		if _, err := d.Find(t.Context(), name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("backup %q: %v", name, err)
		}
	}
	stat, err := os.Stat(string(d))
	if err != nil || stat.Mode().Perm() != 0o700 {
		t.Errorf("the folder has mode %v: %v", stat.Mode(), err)
	}
}

// TestLastCopiesStay checks that empty and missing parts of new backups do not push out their last data.
func TestLastCopiesStay(t *testing.T) {
	t.Parallel()
	d := backup.Dir(t.TempDir())
	server := func(name string, keys int64) []backup.Server {
		return []backup.Server{{Name: name, Keys: keys, Size: int64(len(noKeys))}}
	}
	var want []backup.Info
	for n, tc := range []struct {
		backup.Info
		stays bool
	}{
		{backup.Info{Servers: server("silent", 1)}, false},
		{backup.Info{Servers: server("silent", 2)}, true},
		{backup.Info{Servers: server("deleted", 1)}, false},
		{backup.Info{Servers: server("emptied", 1)}, true},
		{backup.Info{Shards: []backup.File{server("", 1)[0].File}}, true},
		{backup.Info{Servers: server("emptied", 0), Missing: map[string]string{"silent": "it does not run"}}, true},
		{backup.Info{}, true}, // the servers are deleted, and about to be restored
	} {
		tc.Time = noon.Add(time.Duration(n) * time.Hour)
		tc.Name = backup.Name(tc.Time)
		_, err := d.Write(t.Context(), tc.Name, 0, strings.NewReader(noKeys))
		if err := errors.Join(err, d.Finish(t.Context(), tc.Info)); err != nil {
			t.Fatal(err)
		}
		if tc.stays {
			want = append([]backup.Info{tc.Info}, want...)
		}
	}
	if err := d.Prune(backup.Rule{Keep: 2}, ""); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, list(t, d)); diff != "" {
		t.Errorf("the backups are (-want +got):\n%s", diff)
	}
}

// TestBackupsThatAUserGivesUp has a rule that would keep all backups and the whole log.
func TestBackupsThatAUserGivesUp(t *testing.T) {
	t.Parallel()
	d := backup.Dir(t.TempDir())
	old, needed, recent := base(9), base(6), base(2)
	unfinished := base(7)[:1] // the first base backup of another server
	unfinished[0].Server = "shop"
	for _, e := range slices.Concat(old, needed, recent, unfinished) {
		err := d.AddEntry(t.Context(), e, []byte("entry"))
		if err := errors.Join(err, os.Chtimes(filepath.Join(string(d), backup.LogIndexDir, e.Name()), e.Time, e.Time)); err != nil {
			t.Fatal(err)
		}
	}

	day := func(ago int) time.Time { return time.Now().AddDate(0, 0, -ago).Truncate(time.Second) }
	var names []string
	for ago := 5; ago > 0; ago-- {
		i := backup.Info{Name: backup.Name(day(ago)), Time: day(ago)}
		uploads := backup.Volume{Name: "uploads", Size: int64(len(noKeys))}
		if ago < 4 { // it builds on the second one
			uploads.Needs = names[1:2]
		}
		i.Volumes = []backup.Volume{uploads}
		_, err := d.Write(t.Context(), i.Name, 0, strings.NewReader(noKeys))
		if err := errors.Join(err, d.Finish(t.Context(), i)); err != nil {
			t.Fatal(err)
		}
		names = append(names, i.Name)
	}

	for _, step := range []struct {
		since   time.Time
		backups []string
		entries []wal.Entry
	}{
		{day(3).Add(time.Hour), []string{names[4], names[3], names[1]}, slices.Concat(unfinished, needed, recent)},
		{day(0), []string{names[4], names[1]}, slices.Concat(unfinished, recent)},
	} {
		if err := d.PruneAgain(backup.Rule{Keep: 28, Age: 30 * 24 * time.Hour, Since: step.since}); err != nil {
			t.Fatal(err)
		}
		if got := lists.Map(list(t, d), func(i backup.Info) string { return i.Name }); !slices.Equal(got, step.backups) {
			t.Errorf("since %s, it has the backups %q, want %q", step.since, got, step.backups)
		}
		all, err := d.Entries(t.Context(), "")
		got, want := lists.Union(lists.Map(all, wal.Entry.Name)), lists.Union(lists.Map(step.entries, wal.Entry.Name))
		if err != nil || !slices.Equal(got, want) {
			t.Errorf("since %s, it has the entries %q (%v), want %q", step.since, got, err, want)
		}
	}
}
