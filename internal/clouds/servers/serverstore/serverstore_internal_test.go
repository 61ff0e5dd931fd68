package serverstore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/servers/shell"
	"devctl/internal/etcd/snapshot"
)

var noon = time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// here returns a folder on this machine that does not exist yet.
func here(t *testing.T) folder {
	run := func(ctx context.Context, stdin io.Reader, stdout io.Writer, argv ...string) error {
		cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
		cmd.Stdin, cmd.Stdout = stdin, stdout
		return cmd.Run()
	}
	return folder{server: "main-1", path: t.TempDir() + "/a folder", run: run}
}

var away = folder{run: func(context.Context, io.Reader, io.Writer, ...string) error { return shell.ErrUnreachable }}

func TestBackupsOnServer(t *testing.T) {
	t.Parallel()
	ctx, third, name := t.Context(), here(t), backup.Name(noon)
	if _, err := mirrorOf(third).Find(ctx, name); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a new server: got %v", err)
	}
	b := mirrorOf(away, here(t), third, third)
	if _, err := b.List(ctx); !errors.Is(err, shell.ErrUnreachable) {
		t.Errorf("only a server that is away may have backups: got %v", err)
	}
	const content = "age-encryption.org/v1\nsome data"
	file, err := backup.Dir(third.path).Write(ctx, name, 0, strings.NewReader(content))
	must(t, err)
	must(t, backup.Dir(third.path).Finish(ctx, backup.Info{Name: name, Time: noon, Shards: []backup.File{file}}))
	all, err := b.List(ctx)
	if err != nil || len(all) != 1 {
		t.Fatalf("got %v, %v", all, err)
	}
	opened, err := b.Open(ctx, all[0], 0)
	must(t, err)
	if got, err := io.ReadAll(opened); err != nil || string(got) != content {
		t.Errorf("got %q, %v", got, err)
	}
}

func TestArchiveOnServer(t *testing.T) {
	t.Parallel()
	servers := []folder{here(t), here(t), away} // each has missed a piece
	ctx, b := t.Context(), mirrorOf(servers...)
	piece := func(number int) wal.Entry {
		archive := wal.Archive{Server: "shop", KeyID: backup.KeyID("key"), ID: backup.Name(noon)}
		point := wal.Point{Archive: archive, Time: noon}
		return wal.Entry{Point: point, Kind: wal.Piece, Segment: wal.Segment{Timeline: 1, Number: 1}, Number: number}
	}
	for number, content := range []string{"a", "b"} {
		must(t, backup.Dir(servers[number].path).AddEntry(ctx, piece(number), []byte(content)))
	}
	if all, err := b.Entries(ctx, "shop"); err != nil || len(all) != 2 {
		t.Errorf("got %v, %v", all, err)
	}
	read := func(entries ...wal.Entry) (got string, err error) {
		err = b.ReadEntries(ctx, entries, func(_ wal.Entry, content []byte) error {
			got += string(content)
			return nil
		})
		return got, err
	}
	if got, err := read(piece(1), piece(0), piece(1)); err != nil || got != "bab" {
		t.Errorf("got %q, %v", got, err)
	}
	if got, err := read(piece(0), piece(7)); !errors.Is(err, shell.ErrUnreachable) || got != "a" {
		t.Errorf("with a gap that the third server may fill: got %q, %v", got, err)
	}
	b = mirrorOf(servers[:2]...)
	if got, err := read(piece(0), piece(7), piece(1)); !errors.Is(err, fs.ErrNotExist) || got != "a" {
		t.Errorf("with a gap: got %q, %v", got, err)
	}
}

func TestSnapshotsOfLastLeader(t *testing.T) {
	t.Parallel()
	ctx, s := t.Context(), snapshots{here(t), here(t), away}
	var content []byte
	for i, f := range s[:2] {
		database := bytes.Repeat([]byte{byte(i)}, 512)
		sum := sha256.Sum256(database)
		content = slices.Concat(database, sum[:])
		_, err := snapshot.Dir(f.path).Add(ctx, noon.AddDate(0, 0, i), 1, bytes.NewReader(content))
		must(t, err)
		must(t, snapshot.Dir(f.path).SetLatest(snapshot.Latest{Pattern: f.path}))
	}
	all, err := s.List(ctx)
	must(t, err)
	opened, err := s.Open(ctx, all[0], nil)
	must(t, err)
	if got, err := io.ReadAll(opened); err != nil || !bytes.Equal(got, content) {
		t.Errorf("it is not the latest snapshot: %v", err)
	}
	if keys, err := s.Latest(ctx, nil); err != nil || keys.Pattern != s[1].path {
		t.Errorf("got %v, %v", keys, err)
	}

	// The first server has copied the snapshot, but not yet the keys.
	must(t, snapshot.Dir(s[1].path).SetLatest(snapshot.Latest{Pattern: "newer", Saved: noon}))
	_, err = snapshot.Dir(s[0].path).Add(ctx, all[0].Time, 1, bytes.NewReader(content))
	must(t, err)
	if again, err := s.List(ctx); err != nil || len(again) != len(all) {
		t.Errorf("with a copy: got %v, %v", again, err)
	}
	if keys, err := s.Latest(ctx, nil); err != nil || keys.Pattern != "newer" {
		t.Errorf("with a copy: got %v, %v", keys, err)
	}
}

// damage changes the last byte of a file.
func (f folder) damage(t *testing.T, file string) {
	path := filepath.Join(f.path, file)
	content, err := os.ReadFile(path)
	must(t, err)
	content[len(content)-1]++
	must(t, os.WriteFile(path, content, 0o600))
}

func wantContent(t *testing.T, file io.ReadCloser, err error, want []byte) {
	t.Helper()
	must(t, err)
	defer file.Close()
	if got, err := io.ReadAll(file); err != nil || !bytes.Equal(got, want) {
		t.Errorf("got %.40q, %v", got, err)
	}
}

func TestDamagedBackupHidesNoCopy(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	servers := []folder{here(t), here(t), here(t)}
	content := []byte("age-encryption.org/v1\nsome data")
	name := backup.Name(noon)
	for _, f := range servers {
		file, err := backup.Dir(f.path).Write(ctx, name, 0, bytes.NewReader(content))
		must(t, err)
		must(t, backup.Dir(f.path).Finish(ctx, backup.Info{Name: name, Time: noon, Shards: []backup.File{file}}))
	}
	data := filepath.Join(name, backup.FileName(0))
	servers[0].damage(t, data)
	servers[1].damage(t, data)
	servers[2].damage(t, backup.InfoObject(".", name))
	b := mirrorOf(servers...)
	info, err := b.Find(ctx, name)
	must(t, err)
	file, err := b.Open(ctx, info, 0)
	wantContent(t, file, err, content)

	servers[2].damage(t, data)
	if _, err := b.Open(ctx, info, 0); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("without an intact copy: got %v", err)
	}
}

func TestAListNamesWhatNoServerCanRead(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	servers := []folder{here(t), here(t)}
	latest := backup.Name(noon.Add(time.Hour))
	for _, f := range servers {
		for _, taken := range []time.Time{noon, noon.Add(time.Hour)} {
			must(t, backup.Dir(f.path).Finish(ctx, backup.Info{Name: backup.Name(taken), Time: taken}))
		}
	}
	servers[0].damage(t, backup.InfoObject(".", latest))
	if all, err := mirrorOf(servers...).List(ctx); err != nil || len(all) != 2 {
		t.Errorf("with one intact copy: got %v, %v", all, err)
	}

	servers[1].damage(t, backup.InfoObject(".", latest))
	all, err := mirrorOf(servers...).List(ctx)
	unreadable, err := backup.SplitUnreadable(err)
	if err != nil || len(all) != 1 || !slices.Equal(unreadable, backup.Unreadable{latest}) {
		t.Errorf("without an intact copy: got %v, %q, %v", all, unreadable, err)
	}
}

func TestDamagedSnapshotHidesNoCopy(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	s := snapshots{here(t), here(t), here(t)}
	database := make([]byte, 512)
	sum := sha256.Sum256(database)
	content := slices.Concat(database, sum[:])
	for _, f := range s {
		_, err := snapshot.Dir(f.path).Add(ctx, noon, 1, bytes.NewReader(content))
		must(t, err)
		must(t, snapshot.Dir(f.path).SetLatest(snapshot.Latest{Pattern: "keys", Saved: noon}))
	}
	all, err := s.List(ctx)
	must(t, err)
	s[0].damage(t, snapshot.Data(all[0].Name))
	s[0].damage(t, snapshot.LatestFile)
	file, err := s.Open(ctx, all[0], nil)
	wantContent(t, file, err, content)
	if keys, err := s.Latest(ctx, nil); err != nil || keys.Pattern != "keys" {
		t.Errorf("got %v, %v", keys, err)
	}
}

func TestServerThatIsAwayIsAskedOnce(t *testing.T) {
	t.Parallel()
	asked := 0
	b := mirrorOf(folder{run: skipWhileAway(func(context.Context, io.Reader, io.Writer, ...string) error {
		asked++
		return shell.ErrUnreachable
	})})
	for range 2 {
		if _, err := b.List(t.Context()); !errors.Is(err, shell.ErrUnreachable) || asked != 1 {
			t.Errorf("after %d logins: got %v", asked, err)
		}
	}
}

func TestStoreWithoutRules(t *testing.T) {
	t.Parallel()
	store := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		signed := r.Header.Get("Authorization")
		if r.URL.Path != "/shop" || !strings.Contains(signed, "=ID/") || !strings.Contains(signed, "/garage/s3/") {
			t.Errorf("got %s with %s", r.URL, signed)
		}
		w.WriteHeader(http.StatusNotImplemented)
	}))
	defer store.Close()
	keys := func(context.Context, driver.Key) (string, string, error) { return "ID", "secret", nil }
	ctx := driver.WithSession(t.Context(), &driver.Session{Keys: keys})
	kept, _, err := OpenBucket(ctx, api.ObjectStore{Endpoint: store.URL, Region: "garage"}, "s3://shop/prod")
	must(t, err)
	if days, err := kept.RetentionDays(ctx); days != 0 || err != nil {
		t.Errorf("got %d, %v", days, err)
	}
}
