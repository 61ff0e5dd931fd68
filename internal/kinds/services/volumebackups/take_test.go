package volumebackups

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
)

func TestGroups(t *testing.T) {
	t.Parallel()
	services := []api.Service{
		{Volumes: []api.Volume{{Name: "a"}}}, {Volumes: []api.Volume{{Name: "b"}, {Name: "c"}}}, {Volumes: []api.Volume{{Name: "c"}, {Name: "a"}}},
		{Volumes: []api.Volume{{Name: "new"}}}, {Instances: 2, Volumes: []api.Volume{{Name: "own", PerInstance: true}}},
	}
	got := Groups(services, map[string]string{"a": "n", "b": "n", "c": "n", "own": "n", "own.instance-2": "m", "unused": "n"})
	if want := "[[a b c] [own] [own.instance-2]]"; fmt.Sprint(got) != want {
		t.Errorf("got %v, want %s", got, want)
	}
}

type fiveDayBucket struct{ backup.Dir }

func (fiveDayBucket) Expires(_ context.Context, name string) (time.Time, error) {
	begun, err := backup.Begun(name)
	return begun.AddDate(0, 0, 5), err
}

func TestFullCopyIsDue(t *testing.T) {
	t.Parallel()
	dir, first := backup.Dir(t.TempDir()), time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	var names []string
	for day := range 2 {
		info := backup.Info{Time: first.AddDate(0, 0, day)}
		info.Name = backup.Name(info.Time)
		file, err := dir.Write(t.Context(), info.Name, 0, part(t, "config"))
		info.Volumes = []backup.Volume{{Name: "db", Needs: names, File: file}}
		if err := errors.Join(err, dir.Finish(t.Context(), info)); err != nil {
			t.Fatal(err)
		}
		names = append(names, info.Name)
	}
	taker := Taker{To: dir, Last: names[1], Deployment: api.Deployment{Settings: map[string]json.RawMessage{fullSetting: []byte("7")}}}
	for day, want := range map[int]string{0: "", 6: names[1], 7: ""} {
		if got := taker.base(t.Context(), first.AddDate(0, 0, day)).Name; got != want {
			t.Errorf("on day %d it builds on %q, want %q", day, got, want)
		}
	}
	inBucket := taker
	inBucket.To, inBucket.Deployment.Backups.Minutes = fiveDayBucket{dir}, 360
	for day, want := range map[int]string{3: names[1], 4: ""} {
		if got := inBucket.base(t.Context(), first.AddDate(0, 0, day)).Name; got != want {
			t.Errorf("on day %d of 5 it builds on %q, want %q", day, got, want)
		}
	}
	if err := os.Remove(filepath.Join(string(dir), backup.InfoDir, names[0]+".json")); err != nil {
		t.Fatal(err)
	}
	if got := taker.base(t.Context(), first.AddDate(0, 0, 2)).Name; got != "" {
		t.Errorf("it builds on %s, whose full copy is gone", got)
	}
}

func TestBadCopies(t *testing.T) {
	t.Parallel()
	n := &node{dir: t.TempDir()}
	if _, err := n.receive("db", part(t, "../outside")); err == nil || !strings.Contains(err.Error(), "invalid file name") {
		t.Errorf("a file outside the repository: %v", err)
	}
	v := backup.Volume{Name: "db", Snapshot: "01234567"}
	if err := os.MkdirAll(filepath.Join(n.staged(v), top), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := n.swap(t.Context(), Job{Volumes: []backup.Volume{v}, Suffix: ".old"}); err == nil || !strings.Contains(err.Error(), "nothing was replaced") {
		t.Errorf("an empty copy: %v", err)
	}
}

// part returns a tar.gz file with one empty file.
func part(t *testing.T, name string) *bytes.Buffer {
	t.Helper()
	var out bytes.Buffer
	packed := gzip.NewWriter(&out)
	files := tar.NewWriter(packed)
	if err := errors.Join(files.WriteHeader(&tar.Header{Name: name}), files.Close(), packed.Close()); err != nil {
		t.Fatal(err)
	}
	return &out
}
