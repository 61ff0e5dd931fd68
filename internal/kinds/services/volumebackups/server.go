package volumebackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
	"devctl/units"
)

// node does the jobs of one node.
type node struct {
	dir      string // has the volumes
	locks    string // units.PausesDir
	unitDir  string // units.Dir
	restic   restic
	services services
	log      *slog.Logger
	busy     sync.Mutex // restic runs once at a time, and so does a pause
}

func serve(ctx context.Context, c kind.Call) error {
	n := &node{
		dir: api.VolumesDir, locks: units.PausesDir, unitDir: units.Dir, log: c.Log,
		restic: restic{units.Podman, c.Args[0]}, services: services{c.Output, units.OwedFile},
	}
	n.dropWork(time.Now())
	if err := n.endHolds(ctx); err != nil {
		n.log.Warn("cannot cancel an interrupted move", "error", err)
	}
	go n.keepTidy(ctx)
	return nodejob.Serve(ctx, c.Args[1], api.VolumeBackupsPort, n, c.Log)
}

func (n *node) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ctx := r.Context()
	var job Job
	var received string
	data, err := nodejob.ReadLine(r.Body, &job)
	if err == nil {
		err = errors.Join(job.check(), n.checkDisk(job.Disk))
	}
	if err == nil && job.Step.readsBackup() {
		received, err = n.receive(job, data)
		defer os.RemoveAll(received)
	}
	if err == nil && (job.Step == Unpack || job.Step == Import) {
		err = n.receiveArchive(ctx, job, data)
	}
	nodejob.Accept(w, r)
	if err != nil {
		n.answer(w, job, result{}, err, nil)
		return
	}

	switch job.Step {
	case Unpack, Import:
	case CheckVacant:
		err = n.checkVacant(job)
	case Evict:
		err = n.evict(ctx, job)
	case Discard:
		err = n.discard(ctx, job)
	default:
		n.serveAlone(ctx, w, job, received)
		return
	}
	n.answer(w, job, result{}, err, nil)
}

// serveAlone does the steps that run restic, or pause or restart services. One job must not end the pause of another.
func (n *node) serveAlone(ctx context.Context, w http.ResponseWriter, job Job, received string) {
	if job.Step == Snapshot { // other jobs continue meanwhile, because a user's command may hang
		unlock, err := n.dump(ctx, job)
		defer unlock()
		if err != nil {
			n.answer(w, job, result{}, err, nil)
			return
		}
	}

	n.busy.Lock()
	defer n.busy.Unlock()
	var out result
	var err error
	var files func(io.Writer) error
	switch v := job.Volumes[0]; job.Step {
	case Stop:
		if err = n.stop(ctx, job, w); err == nil {
			return
		}
	case Export: // it also works on a full disk
		pack := func(w io.Writer) error { return n.export(ctx, job, w) }
		files = func(w io.Writer) error { return SendArchive(w, pack) }
	case Fetch:
		if !n.repository(job, v.Name).is(takenFile, v.Snapshot) {
			err = errors.New("another backup has started")
		}
		files = func(w io.Writer) error { return n.repository(job, v.Name).handOver(w, v.Snapshot) }
	case List:
		files = func(w io.Writer) error { return sendListing(w, received) }
		fallthrough
	default:
		out, err = n.do(ctx, job, received)
	}
	n.answer(w, job, out, err, files)
}

// answer sends the error of a job, or else its result and its files. files may be nil.
func (n *node) answer(w http.ResponseWriter, job Job, out result, err error, files func(io.Writer) error) {
	n.log.Info("job has ended", "step", job.Step, "error", err)
	if err != nil {
		out = result{Error: err.Error(), NoPath: errors.Is(err, ErrNoPath)}
		files = nil
	}
	nodejob.Answer(w, n.log, out, files)
}

// dump runs the commands of a job. The caller calls unlock after the snapshot, or after an error.
func (n *node) dump(ctx context.Context, job Job) (unlock func(), err error) {
	unlock, err = n.lock(ctx, dumpLock, job.Volumes)
	if err != nil {
		return unlock, err
	}

	ctx, stop := nodejob.Disk(n.dir).WhileRoom(ctx)
	defer stop()
	return unlock, n.services.runCommands(ctx, job.Users, restartTime)
}

func (n *node) do(ctx context.Context, job Job, received string) (out result, err error) {
	ctx, stop := nodejob.Disk(n.dir).WhileRoom(ctx)
	defer stop()
	switch v := job.Volumes[0]; job.Step {
	case Snapshot:
		out.Gaps, out.OldDumps = job.Gaps, job.OldDumps
		out.Taken, err = n.snapshot(ctx, job)
	case Stage:
		if err = n.extract(ctx, job.Key, v, received, n.staged(v)); err == nil {
			out.Occupied, err = HasFiles(filepath.Join(n.dir, v.Name, top))
		}
	case Swap:
		err = n.swap(ctx, job)
	case Fill:
		err = n.fill(ctx, v)
	case List:
		err = n.list(ctx, job, received)
	case Pick:
		out, err = n.pick(ctx, job, received)
	case Merge:
		err = n.merge(ctx, job)
	default:
		err = fmt.Errorf("unknown step %q: `devctl up` updates the node", job.Step)
	}
	return out, err
}

var snapshotID = regexp.MustCompile(`^[0-9a-f]{8,64}$`)

// check refuses what cannot be part of a path or a command.
func (j Job) check() error {
	if len(j.Volumes) == 0 || j.Step == Swap && j.Suffix == "" {
		return errors.New("the job is incomplete")
	}
	if j.Step == List || j.Step == Pick || j.Step == Merge {
		if clean, _ := CleanPath(j.Path); clean == "" || clean != j.Path {
			return fmt.Errorf("invalid path %.200q", j.Path)
		}
	}
	for _, v := range j.Volumes {
		if !containers.VolumeName.MatchString(v.Name) || !containers.VolumeName.MatchString(v.Name+j.Suffix) || j.Step != Snapshot && !snapshotID.MatchString(v.Snapshot) {
			return fmt.Errorf("invalid volume %q or snapshot %q", v.Name+j.Suffix, v.Snapshot)
		}
	}
	return nil
}

func (n *node) checkDisk(id string) error {
	if _, err := os.Stat(filepath.Join(n.dir, api.DiskMarker(id))); id != "" && err != nil {
		return fmt.Errorf("disk %s with the volumes is not mounted", id)
	}
	return nil
}

// top is the folder of a volume that containers see.
const top = "_data"

// workDir has a folder with the work files of each volume.
const workDir = ".backups"

// work returns a folder for the jobs of a volume. It is on the same disk, and no volume can have its name.
func (n *node) work(volume, name string) string {
	return filepath.Join(n.dir, workDir, volume, name)
}
