package backups

import (
	"bytes"
	"compress/gzip"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// rig is a leader whose backups have one volume. Each builds on all earlier ones, unless it has to be a full one.
type rig struct {
	*leader
	t   *testing.T
	dir backup.Dir
	now time.Time

	mu     sync.Mutex
	stored map[string][]byte // in place of etcd
}

func newRig(t *testing.T) *rig {
	r := &rig{t: t, dir: backup.Dir(t.TempDir()), now: noon, stored: map[string][]byte{}}
	r.leader = &leader{sources: Sources{{Save: r.saveVolume}}, Leader: kind.Leader{Now: func() time.Time { return r.now }}}
	r.Controller = kind.Controller{
		Log: slog.New(slog.DiscardHandler), Look: r.look, Store: r.store,
		Backups:      func(*api.Deployment) backup.Place { return r.dir },
		Secret:       func(context.Context, string) (string, error) { return "key", nil },
		CreateSecret: func(context.Context, string) error { return nil },
		Record:       func(*http.Request, string, ...any) {},
		List: func(_ context.Context, key string) (map[string][]byte, error) {
			r.mu.Lock()
			defer r.mu.Unlock()
			return map[string][]byte{"": r.stored[key]}, nil
		},
	}
	return r
}

func (r *rig) store(_ context.Context, key string, change func([]byte) ([]byte, error)) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	text, err := change(r.stored[key])
	if err == nil {
		r.stored[key] = text
	}
	return err
}

func (r *rig) look(context.Context) (kind.State, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := scheduled().State
	s.Values = kind.Values{}
	return s, kind.Backups.Decode(s.Values, r.stored[kind.Backups.String()])
}

func (r *rig) saveVolume(ctx context.Context, _ kind.Controller, d *backup.Draft) error {
	v := backup.Volume{Name: "uploads"}
	if last, err := d.To.Find(ctx, d.Last); err == nil && !last.Time.Before(d.Since) {
		v.Needs = append(last.Volumes[0].Needs, last.Name)
	}

	var file bytes.Buffer
	packed := gzip.NewWriter(&file)
	_, err := io.WriteString(packed, "photos")
	r.must(errors.Join(err, packed.Close()))
	v.File, err = d.To.Write(ctx, d.Name, 0, &file)
	d.Volumes = append(d.Volumes, v)
	return err
}

func (r *rig) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *rig) state() state {
	s, err := r.sources.look(r.t.Context(), r.Controller)
	r.must(err)
	return s
}

func (r *rig) requestBackup() (name string) {
	r.now = r.now.Add(time.Minute)
	r.must(Note(r.t.Context(), r.Store, func(b *api.BackupStatus) { name = request(b, r.now, false).Backup }))
	return name
}

func (r *rig) takeBackup() string {
	name := r.requestBackup()
	r.must(r.step(r.t.Context()))
	return name
}

// verifyAfter lets time pass, and returns the stored result for the latest backup.
func (r *rig) verifyAfter(wait time.Duration) api.Verification {
	r.now = r.now.Add(wait)
	r.must(errors.Join(r.verifyStep(r.t.Context()), r.verifyStep(r.t.Context()))) // the first creates the task
	all, err := read(r.t.Context(), r.Controller, verifiedKey)
	r.must(err)
	return all[r.state().backups.Last.Name]
}

func TestDamageStartsAFullBackup(t *testing.T) {
	t.Parallel()
	for name, damage := range map[string]func(file string) error{
		"a deleted file": os.Remove,
		"a short file":   func(file string) error { return os.Truncate(file, 10) },
		"a flipped byte": func(file string) error {
			content, err := os.ReadFile(file)
			content[len(content)/2]++
			return errors.Join(err, os.WriteFile(file, content, 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			first := r.takeBackup()
			r.takeBackup()
			if got := r.verifyAfter(firstVerifyAfter); !got.Time.Equal(r.now) || got.Damage != "" {
				t.Fatalf("an intact backup gets %+v", got)
			}

			r.must(damage(filepath.Join(string(r.dir), first, backup.FileName(0))))
			if got := r.verifyAfter(verifyEvery - time.Hour); got.Damage != "" {
				t.Fatalf("before the week is over, it gets %+v", got)
			}
			if got := r.verifyAfter(time.Hour); !strings.Contains(got.Damage, "the volume uploads in backup "+first) {
				t.Fatalf("after a week, it gets %+v", got)
			}
			if got := r.state().conditions(r.now); len(got.With(api.CodeBackupDamaged)) != 1 {
				t.Errorf("the conditions are %v", got)
			}

			r.must(r.step(t.Context()))
			if got := r.state().conditions(r.now); len(got) > 0 {
				t.Errorf("after the full backup, the conditions are %v", got)
			}
			if got := r.verifyAfter(firstVerifyAfter); got.Time.IsZero() || got.Damage != "" {
				t.Errorf("the full backup gets %+v", got)
			}
		})
	}
}

// away is a place whose files cannot be read.
type away struct{ backup.Dir }

func (away) Open(context.Context, backup.Info, int) (io.ReadCloser, error) {
	return nil, errors.New("connection refused")
}

func TestUnreachableBackupIsNotDamaged(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.takeBackup()
		reachable := r.Backups
		unreachable := func(*api.Deployment) backup.Place { return away{r.dir} }

		r.Backups = unreachable
		got := r.verifyAfter(firstVerifyAfter)
		if b := r.state().backups; !got.Time.IsZero() || b.Damage != "" || b.Backup.Running() || b.Verify.Problem == "" {
			t.Fatalf("during an outage, it gets %+v, and the status is %+v", got, b)
		}

		r.Backups = reachable
		if got := r.verifyAfter(verifyAgainAfter); !got.Time.Equal(r.now) || got.Damage != "" {
			t.Fatalf("after the outage, it gets %+v", got)
		}

		r.Backups = unreachable
		if r.verifyAfter(verifyEvery); r.state().backups.Damage != "" {
			t.Fatal("the first outage counts towards the second")
		}
		got = r.verifyAfter(maxUnreadable)
		if b := r.state().backups; got.Damage != "" || !strings.Contains(b.Damage, "unreadable for a day") || !b.Backup.Running() {
			t.Errorf("after a day, it gets %+v, and the status is %+v", got, b)
		}
	})
}

func TestExpiredBackupIsNotDamaged(t *testing.T) {
	t.Parallel()
	r := newRig(t)
	first := r.takeBackup()
	r.must(Note(t.Context(), r.Store, func(b *api.BackupStatus) {
		requestVerify(b, r.now)
		b.FullSince = r.now.Add(time.Second)
	}))
	r.takeBackup()
	r.must(os.Remove(filepath.Join(string(r.dir), backup.InfoDir, first+".json")))

	if got := r.verifyAfter(0); got.Time.IsZero() || got.Damage != "" || r.state().backups.Damage != "" {
		t.Errorf("the latest backup gets %+v, and the status is %+v", got, r.state().backups)
	}
}

func TestCancelEndsAHangingBackup(t *testing.T) {
	inWorld(t, func(w *world) {
		w.must(w.caller().post(api.PathBackup))
		time.Sleep(slowly / 2)
		w.must(w.caller().post(api.PathBackupCancel))
		time.Sleep(time.Minute)

		w.locking(func() {
			if len(w.saved) > 0 {
				w.Error("it has continued")
			}
		})
		if b := w.status(); b.Backup.Running() || b.Last != nil || !strings.Contains(b.BackupProblem, "cancelled") {
			w.Errorf("the status is %+v", b)
		}
		w.refuses(w.caller().post(api.PathBackupCancel), "no backup")
	})
}
