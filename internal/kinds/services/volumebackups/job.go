package volumebackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"devctl/internal/backup"
	"devctl/internal/kinds/backups/nodejob"
)

// Step is what a job does.
type Step string

// A backup is Snapshot and then Fetch. A restore is Stage and then Swap or Fill, or for one path Pick and then Merge.
const (
	Snapshot Step = "snapshot" // copies volumes into their repositories, all as of one moment
	Fetch    Step = "fetch"    // answers with the new files of one repository
	Stage    Step = "stage"    // restores one volume into another folder
	Swap     Step = "swap"     // exchanges volumes with these folders, and restarts their services
	Fill     Step = "fill"     // makes such a folder the volume, unless that has files
	List     Step = "list"     // answers with the files at a path of a snapshot
	Pick     Step = "pick"     // restores one path into another folder
	Merge    Step = "merge"    // moves its files into the volume
	Stop     Step = "stop"     // keeps the services of a volume stopped until its answer is closed
)

// A replacement from an archive is Unpack and then Swap. A move is CheckVacant, Export, Import and Discard.
const (
	Export      Step = "export"       // answers with a tar archive of one volume, as of one moment
	Import      Step = "import"       // creates a volume from an archive, unless the node has files under its name
	Unpack      Step = "unpack"       // is Stage for an archive
	CheckVacant Step = "check-vacant" // fails if the node has such files
	Discard     Step = "discard"      // deletes volumes that the stack does not have on this node, or is deleting
)

// Evict removes the containers of `devctl run` that mount the volumes.
const Evict Step = "evict"

// readsBackup reports whether the files of a backup follow the job.
func (s Step) readsBackup() bool { return s == Stage || s == List || s == Pick }

// Job is one step on one node.
type Job struct {
	Step Step   `json:"step"`
	Node string `json:"node"`
	// Volumes have a name and a snapshot. For Snapshot, that is the last one that the backups have, if any.
	Volumes []backup.Volume `json:"volumes"`
	// Saved is set if devctl has the backups, not the controllers. Both have their own repositories.
	Saved  bool   `json:"saved,omitempty"`
	Backup string `json:"backup,omitempty"` // for the steps that read one
	Suffix string `json:"suffix,omitempty"` // of the volumes in which Swap and Merge keep the replaced data
	Path   string `json:"path,omitempty"`   // for List, Pick and Merge; see CleanPath
	Key    string `json:"key,omitempty"`    // without one, the controller adds the stack's
	// Stops is set for a Merge that stops the services. The controller then also stops those on other nodes.
	Stops bool `json:"stops,omitempty"`

	// The controller sets the rest.
	Disk  string `json:"disk,omitempty"`
	Users []user `json:"users,omitempty"`
	// Gaps say why the snapshot of a replicated folder may lack the files of other nodes, by their names.
	Gaps map[string]string `json:"gaps,omitempty"`
	// OldDumps are the services that mount the volumes and have a command, but no instance on the node.
	OldDumps []string `json:"oldDumps,omitempty"`
}

// NewJob returns a job for volumes without a backup. A random ID stands in for their snapshots.
func NewJob(step Step, node string, volumes ...string) Job {
	job := Job{Step: step, Node: node}
	for _, name := range volumes {
		job.Volumes = append(job.Volumes, backup.Volume{Name: name, Snapshot: fmt.Sprintf("%016x", rand.Uint64())})
	}
	return job
}

// user is a unit that mounts one of a job's volumes.
type user struct {
	Unit    string        `json:"unit"` // or a pattern for the runs of a service
	Service string        `json:"service,omitempty"`
	Writes  bool          `json:"writes,omitempty"`
	Command string        `json:"command,omitempty"` // replaces its pause
	Timeout time.Duration `json:"timeout,omitempty"` // of the command
}

// result is the first line of a node's answer.
type result struct {
	Error string            `json:"error,omitempty"`
	Taken map[string]taken  `json:"taken,omitempty"` // by volume; empty ones are missing
	Gaps  map[string]string `json:"gaps,omitempty"`  // those of the job
	// OldDumps are those of the job.
	OldDumps []string `json:"oldDumps,omitempty"`
	// Occupied is set after Stage if the node already has files under the volume's name, and after Pick if a Merge
	// would replace some.
	Occupied bool `json:"occupied,omitempty"`
	Stops    bool `json:"stops,omitempty"`  // after Pick, for the Merge
	NoPath   bool `json:"noPath,omitempty"` // the error is ErrNoPath
}

type taken struct {
	Snapshot    string `json:"snapshot"`
	KeyID       string `json:"keyId"`
	Incremental bool   `json:"incremental,omitempty"`
}

// Sender brings a job to its node, and returns the answer. api.Client.VolumeJob is one.
type Sender func(ctx context.Context, open func() (io.ReadCloser, error)) (io.ReadCloser, error)

// Run does a job. data writes what follows it, and may be nil.
func (send Sender) Run(ctx context.Context, job Job, data func(io.Writer) error) error {
	_, rest, err := send.open(ctx, job, data)
	if err != nil {
		return err
	}
	return rest.Close()
}

// Stage does a job with that step. It reports whether the node already has files in that place.
func (send Sender) Stage(ctx context.Context, job Job, data func(io.Writer) error) (occupied bool, err error) {
	r, rest, err := send.open(ctx, job, data)
	if err != nil {
		return false, err
	}
	return r.Occupied, rest.Close()
}

// open does a job, and returns its result and the rest of the answer.
func (send Sender) open(ctx context.Context, job Job, data func(io.Writer) error) (r result, rest io.ReadCloser, err error) {
	answer, err := send(ctx, func() (io.ReadCloser, error) { return nodejob.Body(job, data), nil })
	if err != nil {
		return r, nil, err
	}
	r, in, err := readResult(answer)
	if err != nil {
		_ = answer.Close() // it was only read
		return r, nil, fmt.Errorf("on %s: %w", job.Node, err)
	}
	return r, readCloser{in, answer}, nil
}

// readResult returns the result at the start of an answer, and the rest. It fails if the job has failed.
func readResult(answer io.Reader) (r result, rest io.Reader, err error) {
	rest, err = nodejob.ReadLine(answer, &r)
	if err == nil && r.NoPath {
		err = ErrNoPath
	} else if err == nil && r.Error != "" {
		err = errors.New(r.Error)
	}
	return r, rest, err
}

type readCloser struct {
	io.Reader
	io.Closer
}
