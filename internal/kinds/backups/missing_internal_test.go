package backups

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

func packed(text string) func() (io.ReadCloser, error) {
	return func() (io.ReadCloser, error) {
		var file bytes.Buffer
		w := gzip.NewWriter(&file)
		_, err := io.WriteString(w, text)
		return io.NopCloser(&file), errors.Join(err, w.Close())
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func wantPacked(t *testing.T, file io.Reader, want string) {
	t.Helper()
	r, err := gzip.NewReader(file)
	must(t, err)
	if got, err := io.ReadAll(r); string(got) != want || err != nil {
		t.Errorf("the file has %q (%v), want %q", got, err, want)
	}
}

var notes, uploads = backup.ArchivePart.Named("notes"), backup.VolumePart.Named("uploads")

// takeDaily takes the backup of a day. notes and uploads only work on the first two, and the second one of uploads needs
// the first.
func takeDaily(t *testing.T, dir backup.Dir, day int) backup.Info {
	t.Helper()
	d, err := backup.NewDraft(dir, backup.Name(noon.AddDate(0, 0, day)))
	must(t, err)
	d.Key = "key"
	data, broken := packed(fmt.Sprint(day)), errors.New("its node is away")
	addArchives(t.Context(), d, []kind.Archive{{Name: notes.Name}, {Name: "other"}}, func(name string) (io.ReadCloser, error) {
		if name == notes.Name && day > 1 {
			return nil, broken
		}
		return data()
	})
	if day > 1 {
		d.MissPart(uploads, broken)
	} else {
		file, err := d.Write(t.Context(), dir, data)
		must(t, err)
		d.Volumes = []backup.Volume{{Name: uploads.Name, Needs: []string{backup.Name(noon)}[:day], File: file}}
	}
	must(t, d.Finish(t.Context()))
	return d.Info
}

// TestLastCopyStays has parts that fail for much longer than a store keeps backups.
func TestLastCopyStays(t *testing.T) {
	t.Parallel()
	for _, bucket := range []bool{false, true} {
		dir, stored := backup.Dir(t.TempDir()), map[string]int{}
		var last backup.Info
		var missing []api.MissingPart
		for day := range 12 {
			info := takeDaily(t, dir, day)
			missing, last = track(info, last, missing, nil), info
			if !bucket {
				must(t, dir.Prune(backup.Rule{Keep: 1}, info.Name))
				continue
			}
			must(t, renew(t.Context(), dir, missing, info.Time))
			all, err := dir.List()
			must(t, err)
			for _, b := range all { // the bucket's rule
				if since, known := stored[b.Name]; !known {
					stored[b.Name] = day
				} else if day-since > 3 {
					must(t, os.Remove(backup.InfoObject(string(dir), b.Name)))
				}
			}
		}
		if want := "lacks the notes, the volume uploads (its node is away)"; !strings.HasSuffix(last.Lacks(), want) {
			t.Fatalf("got %q, want %q", last.Lacks(), want)
		}
		open, err := backup.CheckStored(t.Context(), dir, missing[0].LastCopy, notes, func(string) (string, error) { return "key", nil })
		must(t, err)
		file, err := open(0)
		must(t, err)
		wantPacked(t, file, "1")
		must(t, file.Close())
		var volume bytes.Buffer
		must(t, backup.CopyVolume(t.Context(), &volume, dir, missing[1].LastCopy, uploads.Name))
		wantPacked(t, &volume, "01")
		if at, _ := backup.Begun(missing[1].LastCopy); !at.Round(time.Second).Equal(noon.AddDate(0, 0, 1)) {
			t.Errorf("bucket %t: the last copy claims to be from %s", bucket, at)
		}
	}
}

// The last copy of uploads needs an older full copy, which the bucket may delete before the usual renewal.
func TestPartsNextToAnIncrementalCopyAreRenewedAtOnce(t *testing.T) {
	t.Parallel()
	dir := backup.Dir(t.TempDir())
	full, incremental, failed := takeDaily(t, dir, 0), takeDaily(t, dir, 1), takeDaily(t, dir, 2)
	for age, last := range map[time.Duration]backup.Info{0: full, renewAfter: incremental} {
		missing := track(failed, last, nil, nil)
		want := last.Time.Add(-age)
		if len(missing) != 2 || !missing[0].Stored.Equal(want) || !missing[1].Stored.Equal(want) {
			t.Errorf("after backup %s: %+v, want both stored at %v", last.Name, missing, want)
		}
	}
}
