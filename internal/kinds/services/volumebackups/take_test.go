package volumebackups

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/backups/nodejob"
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

var firstDay = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

// twoBackups returns a folder with a full backup, and the next day's with the changes.
func twoBackups(t *testing.T) (dir backup.Dir, names []string) {
	t.Helper()
	dir = backup.Dir(t.TempDir())
	for day := range 2 {
		info := backup.Info{Time: firstDay.AddDate(0, 0, day)}
		info.Name = backup.Name(info.Time)
		file, err := dir.Write(t.Context(), info.Name, 0, part(t, "config"))
		info.Volumes = []backup.Volume{{Name: "db", Needs: names, File: file}}
		if err := errors.Join(err, dir.Finish(t.Context(), info)); err != nil {
			t.Fatal(err)
		}
		names = append(names, info.Name)
	}
	return dir, names
}

var weekly = Taker{Target: api.Target{Deployment: api.Deployment{
	Settings: map[string]json.RawMessage{fullSetting: []byte("7")},
	Backups:  api.BackupSpec{Minutes: 360},
}}}

func draftOn(day int, to backup.Place, last string) *backup.Draft {
	return &backup.Draft{Time: firstDay.AddDate(0, 0, day), To: to, Last: last}
}

func TestFullCopyIsDue(t *testing.T) {
	t.Parallel()
	dir, names := twoBackups(t)
	for day, want := range map[int]string{0: "", 6: names[1], 7: ""} {
		if got := weekly.base(t.Context(), draftOn(day, dir, names[1])).Name; got != want {
			t.Errorf("on day %d it builds on %q, want %q", day, got, want)
		}
	}
	for day, want := range map[int]string{3: names[1], 4: ""} {
		if got := weekly.base(t.Context(), draftOn(day, fiveDayBucket{dir}, names[1])).Name; got != want {
			t.Errorf("on day %d of 5 it builds on %q, want %q", day, got, want)
		}
	}
	for day, want := range map[int]string{0: names[1], 1: ""} {
		d := draftOn(2, dir, names[1])
		d.Since = firstDay.AddDate(0, 0, day)
		if got := weekly.base(t.Context(), d).Name; got != want {
			t.Errorf("after a request for a full backup on day %d, it builds on %q, want %q", day, got, want)
		}
	}
}

func TestFullCopyIsTakenAtNight(t *testing.T) {
	t.Parallel()
	dir, names := twoBackups(t)
	for name, tc := range map[string]struct {
		age  time.Duration // of the full copy
		want string
	}{
		"it is due in the next night": {6 * 24 * time.Hour, names[1]},
		"it is due at noon":           {6*24*time.Hour + 12*time.Hour, ""},
		"it is due in a second":       {7*24*time.Hour - time.Second, ""},
	} {
		d := draftOn(0, dir, names[1])
		d.Time = d.Time.Add(tc.age)
		if got := weekly.base(t.Context(), d).Name; got != names[1] {
			t.Errorf("%s: by day, it builds on %q", name, got)
		}
		d.NextNight = d.Time.AddDate(0, 0, 1)
		if got := weekly.base(t.Context(), d).Name; got != tc.want {
			t.Errorf("%s: at night, it builds on %q, want %q", name, got, tc.want)
		}
	}
}

func TestHangingCommandDelaysNoOtherVolume(t *testing.T) {
	t.Parallel()
	dumps := map[string]string{api.LabelBackupCommand: "dump"}
	taker := Taker{
		Locations: map[string]string{"a": "n", "b": "n", "c": "n"},
		Target: api.Target{Deployment: api.Deployment{Services: []api.Service{
			{Name: "hangs", Volumes: []api.Volume{{Name: "a"}}, Labels: dumps},
			{Name: "works", Volumes: []api.Volume{{Name: "b"}}, Labels: dumps},
			{Name: "plain", Volumes: []api.Volume{{Name: "c"}}},
		}}},
	}
	othersSaved := make(chan struct{})
	taker.Send = func(_ context.Context, open func() (io.ReadCloser, error)) (io.ReadCloser, error) {
		var job Job
		body, _ := open()
		defer body.Close()
		if _, err := nodejob.ReadLine(body, &job); err != nil {
			return nil, err
		}
		switch name := job.Volumes[0].Name; {
		case name == "a":
			<-othersSaved
			return nil, errors.New("it took too long")
		case job.Step == Snapshot:
			return nodejob.Body(result{Taken: map[string]taken{name: {}}}, nil), nil
		}
		return nodejob.Body(result{}, func(w io.Writer) error { _, err := io.Copy(w, part(t, "config")); return err }), nil
	}

	d := must(backup.NewDraft(backup.Dir(t.TempDir()), backup.Name(firstDay)))
	d.Step = func(what string) {
		if what == "volume a, with the devctl.backup.command of hangs" && len(d.Volumes) == 2 {
			close(othersSaved)
		}
	}
	if err := taker.Add(t.Context(), d); err != nil || len(d.Volumes) != 2 || !strings.Contains(d.Lacks(), "the volume a (") {
		t.Errorf("got %v, %+v and %q", err, d.Volumes, d.Lacks())
	}
}

func TestNothingBuildsOnALostFile(t *testing.T) {
	t.Parallel()
	full, changes := backup.Name(firstDay), backup.Name(firstDay.AddDate(0, 0, 1))
	cut := func(file string) error { return os.Truncate(file, 10) }
	for name, tc := range map[string]struct {
		file   string
		damage func(string) error
	}{
		"the full copy is gone":        {filepath.Join(full, backup.FileName(0)), os.Remove},
		"the full copy is short":       {filepath.Join(full, backup.FileName(0)), cut},
		"the last changes are gone":    {filepath.Join(changes, backup.FileName(0)), os.Remove},
		"an older description is gone": {filepath.Join(backup.InfoDir, full+".json"), os.Remove},
	} {
		t.Run(name, func(t *testing.T) {
			dir, _ := twoBackups(t)
			web := httptest.NewServer(backup.Handler(dir, backup.Rule{Keep: 2}))
			defer web.Close()
			remote := backup.Remote{URL: web.URL, Transport: web.Client().Transport}
			if got := weekly.base(t.Context(), draftOn(2, remote, changes)).Name; got != changes {
				t.Fatalf("without damage, it builds on %q", got)
			}

			if err := tc.damage(filepath.Join(string(dir), tc.file)); err != nil {
				t.Fatal(err)
			}
			for _, place := range []backup.Place{dir, remote} {
				var why error
				d := draftOn(2, place, changes)
				d.Damaged = func(err error) { why = err }
				if got := weekly.base(t.Context(), d).Name; got != "" || !backup.IsLost(why) {
					t.Errorf("in a %T, it builds on %q, and reports %v", place, got, why)
				}
			}
		})
	}
}

func TestBadCopies(t *testing.T) {
	t.Parallel()
	n := &node{dir: t.TempDir()}
	if _, err := n.receive(Job{Volumes: []backup.Volume{{Name: "db"}}}, part(t, "../outside")); err == nil || !strings.Contains(err.Error(), "invalid file name") {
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
