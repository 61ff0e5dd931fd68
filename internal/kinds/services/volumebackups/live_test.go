package volumebackups

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"devctl/api"
	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/clouds/aws/s3store/s3storetest"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/test/poll"
	"devctl/test/program"
	"devctl/test/size"
	"devctl/test/testimage"
)

// rig is a node with the real restic in Docker, and one service. Only systemd and the controller's relay are missing.
type rig struct {
	*testing.T
	node    *node
	taker   Taker
	volumes []string
	place   backup.Place
	last    backup.Info
	pauses  int

	// These run after each flush, before the service stops, and before it continues.
	onFlush, onStop, onContinue func()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// dockerScript stands in for podman. It drops the names of containers, because tests run in parallel.
const dockerScript = `#!/bin/sh
for arg; do
	shift
	case $arg in
	--replace | --cgroups=* | --ulimit=* | --name=* | --time=0 | --ignore) ;;
	*) set -- "$@" "$arg" ;;
	esac
done
exec docker "$@"
`

// mountDisk returns an empty file system. Docker flushes its own after each container, which would hide the writes to
// mapped memory that change no time.
func mountDisk(t *testing.T) string {
	disk, dir := filepath.Join(t.TempDir(), "disk"), t.TempDir()
	program.Must(t, "mkfs.ext4", "-q", disk, "1G")
	program.Must(t, "mount", "-o", "loop", disk, dir)
	t.Cleanup(func() { program.Must(t, "umount", "--lazy", dir) })
	return dir
}

func newRig(t *testing.T, volumes ...string) *rig {
	size.Long(t, "it runs restic many times")
	t.Parallel()
	docker := filepath.Join(t.TempDir(), "podman")
	program.Must(t, "sh", "-c", `printf %s "$1" >"$0" && chmod +x "$0"`, docker, dockerScript)

	r := &rig{T: t, volumes: volumes, place: backup.Dir(t.TempDir())}
	r.onFlush, r.onStop, r.onContinue = func() {}, func() {}, func() {}
	r.node = &node{
		dir: mountDisk(t), locks: t.TempDir(), log: slog.New(slog.DiscardHandler),
		restic:   restic{docker, testimage.Build(t, images.Extra{Name: image, Sources: sources})},
		services: services{output: r.systemd, owedFile: filepath.Join(t.TempDir(), "owed")},
	}
	web := httptest.NewServer(r.node)
	t.Cleanup(web.Close)

	app := api.Service{Name: "app"}
	r.taker = Taker{Send: relayTo(web.URL), Locations: map[string]string{}}
	for _, name := range volumes {
		app.Volumes = append(app.Volumes, api.Volume{Name: name})
		r.taker.Locations[name] = "worker-1"
		must(0, os.MkdirAll(r.path(name), 0o700))
	}
	r.taker.Target = api.Target{Deployment: api.Deployment{
		Services: []api.Service{app}, Settings: map[string]json.RawMessage{fullSetting: []byte("7")},
	}}
	return r
}

// relayTo adds the key and the service to each job.
func relayTo(url string) Sender {
	return func(_ context.Context, open func() (io.ReadCloser, error)) (io.ReadCloser, error) {
		var job Job
		body := must(open())
		defer body.Close()
		rest := must(nodejob.ReadLine(body, &job))
		job.Key = "key"
		job.Users = []user{{Unit: "app-app-1.service", Writes: true}}

		resp, err := http.Post(url, "", nodejob.Body(job, func(w io.Writer) error { _, err := io.Copy(w, rest); return err }))
		if err != nil {
			return nil, err
		}
		return resp.Body, nil
	}
}

// systemd runs the node's commands.
func (r *rig) systemd(_ context.Context, name string, args ...string) (string, error) {
	switch {
	case name == "sync":
		defer r.onFlush()
		return program.Output(name, args...)
	case slices.Contains(args, "--signal=STOP"):
		r.pauses++
		r.onStop()
	case slices.Contains(args, "--signal=CONT"):
		r.onContinue()
	}
	return "Id=app-app-1.service\nMainPID=7\nControlPID=0", nil
}

func (r *rig) path(volume string, names ...string) string {
	return filepath.Join(r.node.dir, volume, top, filepath.Join(names...))
}

func (r *rig) write(volume, name, content string) {
	must(0, os.WriteFile(r.path(volume, name), []byte(content), 0o600))
}

// awaitRest waits until all files are old.
func (r *rig) awaitRest() {
	poll.Until(r, "the volumes are at rest", func() error {
		for _, volume := range r.volumes {
			if changed := must(findChanges(r.path(volume), time.Now().Add(-timeMargin))); changed.found() {
				return errors.New(changed.last + " is new")
			}
		}
		return nil
	})
}

// backUp takes a backup that builds on nothing before a time.
func (r *rig) backUp(since time.Time) {
	r.Helper()
	d := must(backup.NewDraft(r.place, backup.Name(time.Now())))
	d.Last = r.last.Name
	d.Since = since
	if err := errors.Join(r.taker.Add(r.Context(), d), d.Finish(r.Context())); err != nil || d.Lacks() != "" {
		r.Fatal(err, d.Lacks())
	}
	r.last = d.Info
}

// restore returns a folder with a volume's files in the last backup.
func (r *rig) restore(volume string) string {
	r.Helper()
	v, _ := r.last.Volume(volume)
	data := func(w io.Writer) error { return backup.CopyVolume(r.Context(), w, r.place, r.last.Name, volume) }
	if _, err := r.taker.Send.Stage(r.Context(), Job{Step: Stage, Volumes: []backup.Volume{v}}, data); err != nil {
		r.Fatal(err)
	}
	return filepath.Join(r.node.staged(v), top)
}

// wantFiles compares the last backup with a folder.
func (r *rig) wantFiles(volume, folder string) {
	r.Helper()
	program.Must(r, "diff", "--recursive", folder, r.restore(volume))
}

func TestVolumeAtRestIsNotPaused(t *testing.T) {
	r := newRig(t, "uploads")
	r.write("uploads", "photo", "old")
	r.onFlush = sync.OnceFunc(func() { // it arrives during the first reading, and is worth a second one
		r.write("uploads", "video", strings.Repeat("x", fewBytes+1))
		r.awaitRest()
	})

	r.backUp(time.Time{})
	r.wantFiles("uploads", r.path("uploads"))
	if r.pauses > 0 {
		t.Errorf("the service was paused %d times", r.pauses)
	}
}

// TestBackupIsOfOneMoment changes files after each reading, and compares the backup with their state in the pause.
func TestBackupIsOfOneMoment(t *testing.T) {
	r := newRig(t, "archive", "busy") // no flush follows the reading of the last one
	for _, name := range []string{"deleted", "renamed", "same size and time"} {
		r.write("busy", name, "old")
	}
	r.write("archive", "late", "old")

	// Only the first write after a flush changes the time of these.
	var mapped [][]byte
	for _, name := range []string{"app.db-shm", "$HOME [1]*? \\ ", "line\nbreak", "\xff\xfe ü"} {
		r.write("busy", name, "old")
		file := must(os.OpenFile(r.path("busy", name), os.O_RDWR, 0))
		memory := must(unix.Mmap(int(file.Fd()), 0, 3, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
		t.Cleanup(func() { must(0, errors.Join(unix.Munmap(memory), file.Close())) })
		mapped = append(mapped, memory)
	}
	writeMapped := func() {
		for _, memory := range mapped {
			copy(memory, rand.Text())
		}
	}
	r.awaitRest()

	var inPause string
	r.onStop = func() {
		writeMapped()
		r.write("archive", "late", rand.Text())
		r.write("busy", rand.Text(), "added")
		if r.pauses == 1 {
			same := r.path("busy", "same size and time")
			old := must(os.Stat(same)).ModTime()
			r.write("busy", "same size and time", "new")
			must(0, os.Chtimes(same, old, old))
			must(0, os.Remove(r.path("busy", "deleted")))
			must(0, os.Rename(r.path("busy", "renamed"), r.path("busy", "new name")))
		}
		inPause = t.TempDir()
		program.Must(t, "cp", "-a", filepath.Join(r.node.dir, "busy"), filepath.Join(r.node.dir, "archive"), inPause)
	}
	r.onContinue = writeMapped

	for round := range 2 {
		r.onFlush = writeMapped
		r.backUp(time.Time{})
		r.onFlush = func() {}

		if v, _ := r.last.Volume("busy"); len(v.Needs) != round || r.pauses != round+1 {
			t.Fatalf("backup %d needs %v, after %d pauses", round+1, v.Needs, r.pauses)
		}
		for _, volume := range r.volumes {
			r.wantFiles(volume, filepath.Join(inPause, volume, top))
		}
	}

	t.Log("the writes after the last pause have changed no time")
	r.awaitRest()
	r.backUp(time.Time{})
	r.wantFiles("busy", r.path("busy"))
}

// TestManyChangedFiles hides a mapped file among more changed ones than restic gets patterns.
func TestManyChangedFiles(t *testing.T) {
	r := newRig(t, "data")
	for range maxPatterns {
		r.write("data", rand.Text(), "new")
	}
	r.write("data", "app.db-shm", "old")
	file := must(os.OpenFile(r.path("data", "app.db-shm"), os.O_RDWR, 0))
	memory := must(unix.Mmap(int(file.Fd()), 0, 3, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_SHARED))
	t.Cleanup(func() { must(0, errors.Join(unix.Munmap(memory), file.Close())) })

	r.onStop = func() { copy(memory, rand.Text()) } // this write changes no time
	r.onFlush = func() {
		copy(memory, rand.Text())
		program.Must(t, "find", r.path("data"), "-type", "f", "-exec", "chmod", "600", "{}", "+")
	}
	r.backUp(time.Time{})
	r.onFlush = func() {}
	r.wantFiles("data", r.path("data"))
}

// startSQLite moves money between two accounts in a mapped database, until the test ends.
func (r *rig) startSQLite(file string) {
	program.Must(r, "sqlite3", file, "PRAGMA journal_mode=WAL; CREATE TABLE a(sum); CREATE TABLE b(sum)")
	writer := exec.Command("sqlite3", file)
	input := must(writer.StdinPipe())
	must(0, writer.Start())
	r.Cleanup(func() {
		must(0, writer.Process.Kill())
		_ = writer.Wait() // it was killed
	})
	r.onStop = func() { must(0, writer.Process.Signal(syscall.SIGSTOP)) }
	r.onContinue = func() { must(0, writer.Process.Signal(syscall.SIGCONT)) }

	go func() {
		_, err := fmt.Fprintln(input, "PRAGMA mmap_size=100000000; PRAGMA wal_autocheckpoint=50;")
		for ticks := time.Tick(20 * time.Millisecond); err == nil; <-ticks {
			_, err = fmt.Fprintln(input, "BEGIN; INSERT INTO a VALUES (-5); INSERT INTO b VALUES (5); COMMIT;")
		}
	}()
}

// TestDamageInABucket damages the files of an app with uploads and SQLite, which keeps writing.
func TestDamageInABucket(t *testing.T) {
	r := newRig(t, "data")
	bucket := s3storetest.New(t)
	r.place = bucket
	photo := strings.Repeat(rand.Text(), 1000)
	r.write("data", "photo", photo)
	r.startSQLite(r.path("data", "app.db"))
	r.backUp(time.Time{})

	for _, damage := range s3storetest.Damages {
		bucket.Damage(r.last.Name+"/"+backup.FileName(0), damage)
		var since time.Time
		if err := (backup.Scrub{From: bucket, Rate: 1 << 40}).Run(t.Context(), r.last); !backup.IsLost(err) {
			t.Errorf("%s: the verification gives %v", damage.Name, err)
		}
		if damage.KeepsSize { // as after a verification
			since = time.Now()
		}

		r.backUp(since)
		restored := r.restore("data")
		const check = "PRAGMA integrity_check; SELECT sum(sum), count(*) > 0 FROM (SELECT * FROM a UNION ALL SELECT * FROM b)"
		if got := program.Must(t, "sqlite3", filepath.Join(restored, "app.db"), check); got != "ok\n0|1" {
			t.Errorf("%s: SQLite says %q", damage.Name, got)
		}
		if got := must(os.ReadFile(filepath.Join(restored, "photo"))); string(got) != photo {
			t.Errorf("%s: the upload has changed", damage.Name)
		}
	}
}
