package backup_test

import (
	"context"
	"errors"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
)

// machine is one folder of a mirror, with its server.
type machine struct {
	backup.Remote
	dir  backup.Dir
	stop func()
}

var mirrorRule = backup.Rule{Keep: 2, Age: 48 * time.Hour}

func newMachine(t *testing.T) machine {
	dir := backup.Dir(filepath.Join(t.TempDir(), "backups"))
	s := httptest.NewServer(backup.Handler(dir, mirrorRule))
	t.Cleanup(s.Close)
	return machine{backup.Remote{URL: s.URL, Transport: &http.Transport{DisableKeepAlives: true}}, dir, s.Close}
}

func remotes(machines []machine) []backup.Remote {
	return lists.Map(machines, func(m machine) backup.Remote { return m.Remote })
}

func (m machine) mirror(peers ...machine) backup.Mirror {
	return backup.Mirror{Own: m.Remote, Peers: func(context.Context) ([]backup.Remote, error) { return remotes(peers), nil }}
}

func (m machine) catchUp(peers ...machine) backup.CatchUp {
	others := backup.ReplicasAt(remotes(peers))
	return backup.CatchUp{Dir: m.dir, Rule: mirrorRule, Peers: others, Room: func(int64) error { return nil }}
}

// want checks that the machine has exactly these backups and entries.
func (m machine) want(t *testing.T, backups []backup.Info, entries []wal.Entry) {
	t.Helper()
	name := func(i backup.Info) string { return i.Name }
	if got, want := lists.Map(list(t, m.dir), name), lists.Map(backups, name); !slices.Equal(got, want) {
		t.Errorf("it has the backups %v, want %v", got, want)
	}
	wantEntries(t, m.dir, entries)
}

func addEntries(t *testing.T, to backup.LogWriter, entries []wal.Entry) {
	t.Helper()
	for _, e := range entries {
		if err := to.AddEntry(t.Context(), e, []byte(e.Name())); err != nil {
			t.Fatal(err)
		}
	}
}

func wantEntries(t *testing.T, in backup.LogReader, want []wal.Entry) {
	t.Helper()
	all, err := in.Entries(t.Context(), "")
	var got []string
	if err == nil {
		err = in.ReadEntries(t.Context(), all, func(_ wal.Entry, content []byte) error {
			got = append(got, string(content))
			return nil
		})
	}
	if want := slices.Sorted(slices.Values(lists.Map(want, wal.Entry.Name))); err != nil || !slices.Equal(got, want) {
		t.Errorf("it has the entries %v (%v), want %v", got, err, want)
	}
}

func daysAgo(days int) time.Time { return time.Now().UTC().AddDate(0, 0, -days).Truncate(time.Second) }

func TestMirrorSurvivesTheLossOfAnyMachine(t *testing.T) {
	t.Parallel()
	a, b, c := newMachine(t), newMachine(t), newMachine(t)
	first, firstBase := write(t, a.mirror(b), daysAgo(1)), base(1) // c is away
	addEntries(t, a.mirror(b), firstBase)
	a.stop()

	leader := c.mirror(a, b)
	second, secondBase := write(t, leader, daysAgo(0)), base(0)
	addEntries(t, leader, secondBase)
	both := slices.Concat(firstBase, secondBase)
	b.want(t, []backup.Info{second, first}, both)
	c.want(t, []backup.Info{second}, secondBase)

	wantEntries(t, leader, both)
	found, err := leader.Find(t.Context(), first.Name)
	if err == nil {
		err = backup.VerifyPart(t.Context(), leader, found, backup.Cluster)
	}
	if err != nil {
		t.Errorf("read a backup that only a peer has: %v", err)
	}
	unknown := backup.Name(noon)
	if _, err := c.mirror(b).Find(t.Context(), unknown); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a backup that no machine has: got %v", err)
	}
	if _, err := c.mirror(a).Find(t.Context(), unknown); err == nil || errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a backup that a silent machine may have: got %v", err)
	}
	if _, err := c.mirror(a).Entries(t.Context(), ""); err == nil {
		t.Error("it lists its own entries as all")
	}
	if err := c.mirror(a).AddEntry(t.Context(), base(3)[0], nil); err == nil {
		t.Error("it confirms an entry with one copy")
	}
}

func TestCatchUp(t *testing.T) {
	t.Parallel()
	a, b, lost := newMachine(t), newMachine(t), newMachine(t)
	lost.stop()
	write(t, a.dir, daysAgo(9)) // the rule removes it
	older, latest := write(t, a.dir, daysAgo(5)), write(t, a.dir, daysAgo(1))
	expired, needed := base(9), slices.Concat(base(3), base(1))
	addEntries(t, a.dir, slices.Concat(expired, needed))

	full := b.catchUp(a)
	full.Room = func(int64) error { return errors.New("no room") }
	if err := full.Run(t.Context()); err == nil {
		t.Error("it fills the disk")
	}
	b.want(t, nil, nil)

	if err := b.catchUp(lost, a).Run(t.Context()); err == nil || !strings.Contains(err.Error(), strings.TrimPrefix(lost.URL, "http://")) {
		t.Errorf("with a lost peer: got %v", err)
	}
	b.want(t, []backup.Info{latest, older}, needed)

	// A copy expires with its original, and does not come back.
	newest := write(t, b.Remote, daysAgo(0))
	if err := b.catchUp(a).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	b.want(t, []backup.Info{newest, latest}, needed)
}

func TestCatchUpSkipsADamagedCopy(t *testing.T) {
	t.Parallel()
	damaged, intact, own := newMachine(t), newMachine(t), newMachine(t)
	info := write(t, damaged.mirror(intact), daysAgo(1))
	file := filepath.Join(string(damaged.dir), info.Name, backup.FileName(1))
	if err := os.WriteFile(file, []byte("age-encryption.org/"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := own.catchUp(damaged).Run(t.Context()); err == nil || !strings.Contains(err.Error(), "damaged") {
		t.Errorf("got %v", err)
	}
	own.want(t, nil, nil)
	if err := own.catchUp(damaged, intact).Run(t.Context()); err != nil {
		t.Fatal(err)
	}
	own.want(t, []backup.Info{info}, nil)
}
