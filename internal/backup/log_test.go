package backup_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/test/poll"
)

// base returns the entries of a base backup of some days ago.
func base(days int) []wal.Entry {
	point := wal.Point{Server: "wiki", ID: "1", KeyID: "ab", Time: time.Now().UTC().AddDate(0, 0, -days).Truncate(time.Second)}
	segment := wal.Segment{Timeline: 1, Number: uint64(1000 - 10*days)}
	return []wal.Entry{{Point: point, Kind: wal.Piece, Segment: segment}, {Point: point, Kind: wal.Base, Segment: segment, Number: 1}}
}

func TestServeLog(t *testing.T) {
	t.Parallel()
	socketFile := filepath.Join(t.TempDir(), "socket")
	ctx, dir, socket := t.Context(), backup.Dir(t.TempDir()), backup.Socket(socketFile)
	served := make(chan error)
	go func() { served <- backup.Serve(ctx, socketFile, dir, backup.Rule{Keep: 1, Age: 48 * time.Hour}) }()
	t.Cleanup(func() { <-served })
	poll.Until(t, "the server answers", func() error { _, err := socket.Entries(ctx, ""); return err })
	add := func(content string, entries []wal.Entry) {
		t.Helper()
		for _, e := range entries {
			if err := socket.AddEntry(ctx, e, []byte(content)); err != nil {
				t.Fatal(err)
			}
		}
	}
	want := func(when string, entries ...[]wal.Entry) {
		t.Helper()
		all, err := socket.Entries(ctx, "wiki")
		if want := slices.Concat(entries...); err != nil || len(all) != len(want) || slices.ContainsFunc(want, func(e wal.Entry) bool { return !slices.Contains(all, e) }) {
			t.Fatalf("%s, it has %v (%v), want %v", when, all, err, want)
		}
	}

	ofBackup, old, atHorizon, fresh := base(9), base(5), base(3), base(0)
	add("first", slices.Concat(ofBackup, old, atHorizon))
	add("second", old)
	err := socket.ReadEntries(ctx, old, func(e wal.Entry, content []byte) error {
		if string(content) != "first" {
			t.Errorf("%s was replaced by %q", e.Name(), content)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if socket.AddEntry(ctx, fresh[0], make([]byte, wal.MaxSize+1)) == nil || socket.AddEntry(ctx, wal.Entry{}, nil) == nil {
		t.Error("it takes an entry that is too large, or one with an invalid name")
	}
	if err := socket.Finish(ctx, backup.Info{Name: backup.Name(noon), Time: noon, Postgres: []wal.Point{ofBackup[0].Point}}); err != nil {
		t.Fatal(err)
	}
	want("while only the names are old", ofBackup, old, atHorizon)

	for _, e := range slices.Concat(ofBackup, old, atHorizon) {
		if err := os.Chtimes(filepath.Join(string(dir), backup.LogIndexDir, e.Name()), e.Time, e.Time); err != nil {
			t.Fatal(err)
		}
	}
	add("first", fresh)
	want("after the next base backup", ofBackup, atHorizon, fresh)
	if files, _ := os.ReadDir(filepath.Join(string(dir), backup.LogDir)); len(files) != 6 {
		t.Errorf("%d files are left, want 6", len(files))
	}
}
