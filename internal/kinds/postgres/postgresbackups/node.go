package postgresbackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
	"devctl/internal/postgres"
	"devctl/internal/postgres/pgbackrest"
)

// node does the jobs of one node.
type node struct {
	dir    string // has the volumes
	podman podman
	log    *slog.Logger
	busy   sync.Mutex // one base backup or restore runs at a time
	held   sync.Map   // names of the volumes in which pgBackRest takes a base backup
	tails  sync.Map   // a *tailState for each volume
}

func serve(ctx context.Context, c kind.Call) error {
	n := &node{dir: api.VolumesDir, podman: systemPodman, log: c.Log}
	go n.keepRoom(ctx)
	return nodejob.Serve(ctx, c.Args[0], api.PostgresBackupsPort, n, c.Log)
}

func (n *node) folder(volume string) string {
	return filepath.Join(n.dir, filepath.Base(volume), "_data")
}

func (n *node) open(volume string) (pgbackrest.Volume, error) {
	root, err := os.OpenRoot(n.folder(volume))
	return pgbackrest.Volume{Root: root}, err
}

// task is a job that a node works on.
type task struct {
	job
	*node
	name   string // of the volume
	volume pgbackrest.Volume
	run    pgbackrest.Runner // in the copy's container
}

// reply sends the result of a job. data writes what follows it, and may be nil.
type reply func(r result, data func(io.Writer) error)

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	accept := func() { nodejob.Accept(w, r) }
	answer := func(out result, data func(io.Writer) error) { nodejob.Answer(w, n.log, out, data) }
	if err := n.do(r.Context(), r.Body, accept, answer); err != nil {
		accept()
		answer(result{Error: err.Error()}, nil)
	}
}

// do calls accept when it has read the request. It calls answer unless it fails.
func (n *node) do(ctx context.Context, request io.Reader, accept func(), answer reply) error {
	t := task{node: n}
	data, err := nodejob.ReadLine(request, &t.job)
	if err != nil {
		return err
	}
	t.name, t.run = t.Server.Volume(t.Copy.Number), n.podman.exec(postgres.Container(t.Server, t.Copy.Number))
	if t.volume, err = n.open(t.name); err != nil {
		return err
	}
	defer t.volume.Close()
	if t.Step == restoreData && t.Restore != nil {
		return t.restore(ctx, data, accept, answer)
	}
	accept()
	switch t.Step {
	case checkVolume:
		answer(result{Empty: t.volume.LacksData(t.Server)}, nil)
	case nextFile:
		return t.next(ctx, answer)
	case markLog:
		at, err := pgbackrest.Mark(ctx, t.run)
		if err != nil {
			return err
		}
		t.tailState().mark(at)
		answer(result{Time: at}, nil)
	case awaitMark:
		t.tailState().wake.Wait(ctx, roundEvery)
		answer(result{}, nil)
	case setLogins:
		if err := t.volume.RunSQL(ctx, t.run, t.Logins); err != nil {
			return err
		}
		answer(result{}, nil)
	case takeBase:
		return t.base(ctx, answer)
	default:
		return fmt.Errorf("unknown step %q: `devctl up` updates the node", t.Step)
	}
	return nil
}

// next also empties the outboxes of replaced data. So the last commits before a restore can be restored too.
func (t task) next(ctx context.Context, answer reply) error {
	if err := t.confirm(ctx); err != nil {
		return err
	}
	for _, archive := range t.volume.Archives() {
		box := t.volume.Outbox(archive)
		f, err := box.Next()
		if f != nil && err == nil {
			answer(result{File: f}, func(w io.Writer) error { return box.WriteNext(w, *f) })
			return nil
		}
		if err == nil && t.Tidy && archive < t.Server.Archive {
			t.log.Info("deleting data that a restore has replaced", "server", t.Server.Name, "archive", archive)
			err = t.volume.RemoveAll(archive)
		}
		if err != nil {
			return err
		}
	}
	if t.Copy.InSync() {
		if err := t.volume.Outbox(t.Server.Archive).Prepare(ctx, t.run, t.Server); err != nil {
			return err
		}
	}
	return t.answerTail(ctx, answer)
}

func (t task) base(ctx context.Context, answer reply) error {
	t.busy.Lock()
	defer t.busy.Unlock()
	box := t.volume.Outbox(t.Server.Archive)
	defer box.RemoveBase() // keepRoom tries again
	limited, stop := nodejob.Disk(t.dir).WhileRoom(ctx)
	t.held.Store(t.name, true)
	last, err := box.TakeBase(limited, t.run)
	t.held.Delete(t.name)
	stop()
	t.log.Info("base backup has ended", "server", t.Server.Name, "error", err)
	if err == nil {
		answer(result{File: &last}, box.WriteBase)
	}
	return err
}

func (t task) restore(ctx context.Context, data io.Reader, accept func(), answer reply) error {
	t.busy.Lock()
	defer t.busy.Unlock()
	defer t.volume.RemoveRestore() // keepRoom tries again
	disk := nodejob.Disk(t.dir)
	err := t.volume.Receive(func(into *os.Root) error { return disk.Unpack(into, data) })
	if err != nil {
		return err
	}
	accept()
	ctx, stop := disk.WhileRoom(ctx)
	defer stop()
	r := t.Restore
	err = t.volume.Restore(ctx, t.podman.run(r.Image, t.folder(t.name)), r.Replay, r.SQL, r.Archive)
	t.log.Info("restore has ended", "server", t.Server.Name, "error", err)
	if err == nil {
		answer(result{}, nil)
	}
	return err
}

// sweepEvery is the time between two looks at the outboxes.
const sweepEvery = 2 * time.Second

// keepRoom keeps the outboxes from filling the disk, until ctx ends. It needs no controller.
func (n *node) keepRoom(ctx context.Context) {
	for range backoff.Ticks(ctx, sweepEvery) {
		volumes, _ := os.ReadDir(n.dir) // the disk may come later
		for _, v := range volumes {
			if !postgresservers.IsVolume(v.Name()) {
				continue
			}
			if err := n.sweep(v.Name()); err != nil && !errors.Is(err, os.ErrNotExist) {
				n.log.Warn("cannot delete archived files, retrying", "volume", v.Name(), "error", err)
			}
		}
	}
}

func (n *node) sweep(name string) error {
	if _, held := n.held.Load(name); held {
		return nil
	}
	volume, err := n.open(name)
	if err != nil {
		return err
	}
	defer volume.Close()
	limit, idle := int64(pgbackrest.MaxWaiting), n.busy.TryLock()
	if idle {
		defer n.busy.Unlock()
		err = volume.RemoveRestore()
	}
	if idle && nodejob.Disk(n.dir).Full() { // otherwise the job that fills it ends first
		limit = 0
	}
	for _, archive := range volume.Archives() {
		box := volume.Outbox(archive)
		dropped, failed := box.Sweep(limit)
		if dropped > 0 {
			n.log.Warn("dropped WAL that was not archived in time", "volume", name, "files", dropped)
		}
		if err = errors.Join(err, failed); idle {
			err = errors.Join(err, box.RemoveBase())
		}
	}
	return err
}
