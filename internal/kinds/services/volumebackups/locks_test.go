package volumebackups

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"devctl/internal/backup"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/test/poll"
)

func TestWriteDuringTheCopyIsFound(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func(file string) error{
		"a write":    func(file string) error { return os.WriteFile(file, []byte("new"), 0o600) },
		"a deletion": os.Remove,
		"a write that keeps the old time": func(file string) error {
			return errors.Join(os.WriteFile(file, []byte("new"), 0o600), os.Chtimes(file, time.Unix(1, 0), time.Unix(1, 0)))
		},
	} {
		n := &node{dir: t.TempDir()}
		file := filepath.Join(n.dir, "db", top, "deep", "big.sqlite")
		if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte("old"), 0o600)); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		if err := n.checkUnchanged("db", begun); err != nil {
			t.Fatalf("before %s: %v", name, err)
		}

		poll.Until(t, "the coarse clock of files has advanced", func() error {
			probe := filepath.Join(n.dir, "probe")
			if err := os.WriteFile(probe, []byte("x"), 0o600); err != nil {
				return err
			}
			if stat, err := os.Stat(probe); err != nil || stat.ModTime().Before(begun) {
				return errors.Join(err, errors.New("not yet"))
			}
			return nil
		})
		if err := change(file); err != nil {
			t.Fatal(err)
		}
		if err := n.checkUnchanged("db", begun); !strings.Contains(fmt.Sprint(err), "has changed during the copy") {
			t.Errorf("after %s: %v", name, err)
		}
	}
}

func TestWaitingCommandBlocksNoOtherVolume(t *testing.T) {
	t.Parallel()
	n := &node{dir: t.TempDir(), locks: t.TempDir(), log: slog.New(slog.DiscardHandler)}
	web := httptest.NewServer(n)
	defer web.Close()
	snapshot := func(volume string) io.ReadCloser {
		job := Job{Step: Snapshot, Volumes: []backup.Volume{{Name: volume}}}
		resp, err := http.Post(web.URL, "", nodejob.Body(job, nil))
		if err != nil {
			t.Fatal(err)
		}
		return resp.Body
	}
	wantSuccess := func(answer io.ReadCloser) {
		defer answer.Close()
		var r result
		if _, err := nodejob.ReadLine(answer, &r); err != nil || r.Error != "" {
			t.Errorf("got %+v, %v", r, err)
		}
	}

	unlock, err := n.lock(t.Context(), dumpLock, []backup.Volume{{Name: "ledger"}})
	if err != nil {
		t.Fatal(err)
	}
	waiting := snapshot("ledger")
	wantSuccess(snapshot("files"))
	unlock()
	wantSuccess(waiting)
}
