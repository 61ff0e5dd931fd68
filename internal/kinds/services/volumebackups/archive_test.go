package volumebackups

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"testing/iotest"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/test/poll"
)

// nodeWithData returns a node that has the volume data, and its archive.
func nodeWithData(t *testing.T, files tree) (*plainNode, []byte) {
	if runtime.GOOS != "linux" {
		t.Skip("it needs GNU tar, and all nodes run Linux")
	}
	t.Parallel()
	n := newPlainNode(t)
	must(0, os.MkdirAll(n.top("data"), 0o700))
	files.write(t, n.top("data"))
	must(0, os.Chmod(n.top("data"), 0o750))

	var archive bytes.Buffer
	if err := n.send.Export(t.Context(), NewJob(Export, "worker-1", "data"), &archive); err != nil {
		t.Fatal(err)
	}
	return n, archive.Bytes()
}

func (n *plainNode) top(volume string) string { return filepath.Join(n.dir, volume, top) }

func sending(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}

func TestExportAndImport(t *testing.T) {
	files := tree{"deep/big": strings.Repeat("x", 1<<20), "link": "-> /etc/passwd"}
	n, archive := nodeWithData(t, files)
	if got := n.did(); got != "kill --signal=STOP app-app-1.service, kill --signal=CONT app-app-1.service" {
		t.Errorf("the export ran %q", got)
	}

	must(0, os.MkdirAll(n.top("copy"), 0o755))
	if err := n.send.Run(t.Context(), NewJob(Import, "worker-1", "copy"), sending(archive)); err != nil {
		t.Fatal(err)
	}
	files.check(t, n.top("copy"))
	if mode := must(os.Stat(n.top("copy"))).Mode().Perm(); mode != 0o750 {
		t.Errorf("the top folder has the mode %o", mode)
	}

	wantError(t, n.send.Run(t.Context(), NewJob(Import, "worker-1", "copy"), sending(archive)), "still has files of an earlier volume")
	files.check(t, n.top("copy"))

	// tar accepts an archive that ends between two files.
	cut := io.MultiReader(bytes.NewReader(archive[:3*512]), iotest.ErrReader(errors.New("the connection is lost")))
	wantError(t, n.receiveArchive(t.Context(), NewJob(Import, "worker-1", "half"), cut), "the connection is lost")
	if _, err := os.Stat(n.top("half")); err == nil {
		t.Error("half an archive has become a volume")
	}
	tree{}.check(t, n.work("", ""))
}

func TestArchiveReplacesAVolume(t *testing.T) {
	n, archive := nodeWithData(t, tree{"note": "old"})
	tree{"note": "new"}.write(t, n.top("data"))
	job := NewJob(Unpack, "worker-1", "data")
	wantError(t, n.send.Run(t.Context(), job, sending(make([]byte, 1024))), "the archive has no files")
	wantError(t, n.send.Run(t.Context(), NewJob(Unpack, "worker-1", "conf"+api.FileVolumeMark), sending(archive)), "must have a file named")
	if err := n.send.Run(t.Context(), job, sending(archive)); err != nil {
		t.Fatal(err)
	}
	tree{"note": "new"}.check(t, n.top("data"))

	job.Suffix = ".replaced-1"
	if err := n.swap(t.Context(), job); err != nil {
		t.Fatal(err)
	}
	tree{"note": "old"}.check(t, n.top("data"))
	tree{"note": "new"}.check(t, n.top("data.replaced-1"))
}

// writerFunc lets a test act in the middle of an export.
type writerFunc func()

func (do writerFunc) Write(data []byte) (int, error) {
	do()
	return len(data), nil
}

func TestWriteDuringAnExportFailsIt(t *testing.T) {
	n, _ := nodeWithData(t, tree{"app.db": "old"})
	write := writerFunc(func() { tree{"app.db-wal": "new"}.write(t, n.top("data")) })
	wantError(t, n.export(t.Context(), NewJob(Export, "worker-1", "data"), write), "changed")
}

func TestNoOtherJobEndsThePauseOfAnExport(t *testing.T) {
	n, _ := nodeWithData(t, tree{"big": strings.Repeat("x", 64<<20)}) // more than a connection buffers
	_, slow, err := n.send.open(t.Context(), NewJob(Export, "worker-1", "data"), nil)
	if err != nil {
		t.Fatal(err)
	}

	if n.busy.TryLock() {
		t.Fatal("a backup of another volume of the service could pause and resume it")
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	unlock, err := n.lock(ended, pauseLock, []backup.Volume{{Name: "data"}})
	if unlock(); err == nil {
		t.Error("the agent could restart the service")
	}

	must(0, slow.Close())
	poll.Until(t, "the interrupted export has ended its pause", func() error {
		if got := n.did(); strings.Count(got, "CONT") != 2 {
			return errors.New(got)
		}
		return nil
	})
}

func TestAnInterruptedMoveOfTheLastReleaseIsCancelled(t *testing.T) {
	t.Parallel()
	n := newPlainNode(t)
	rule := filepath.Join(n.unitDir, "app-app-1.service.d", "moving-data.conf")
	for _, file := range []string{rule, filepath.Join(n.dir, "data", "moving")} {
		must(0, errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, nil, 0o644)))
	}

	if err := n.endHolds(t.Context()); err != nil || n.did() != "start --no-block app-app-1.service" {
		t.Errorf("it ran %q: %v", n.did(), err)
	}
	tree{}.check(t, n.dir)
	tree{}.check(t, n.unitDir)
}
