package etcdrestore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"devctl/api"
	"devctl/internal/base/version"
	"devctl/internal/engine"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/etcd/snapshot/amend"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/ops/stackstate"
)

// recoverTimeout is how long all nodes have to report again.
const recoverTimeout = 5 * time.Minute

// CheckRestore refuses a restore that cannot work. force is the stack whose running main nodes may be deleted, or empty.
func (s Snapshots) CheckRestore(force string) error {
	switch {
	case s.Cloud.Restorer == nil && !s.Cloud.InPlace && len(s.Spec.SSHKeys) == 0:
		return ops.WithNext(fmt.Errorf("nothing was restored: this needs SSH, and stack %q has no devctl:sshKeys", s.Spec.Stack),
			"add your key, and run %s until it waits for a controller; then end the main nodes in the cloud's console, and try again", "up")
	case force != "" && force != s.Spec.Stack:
		return ops.Inputf("--force names stack %q, and this is stack %q: nothing was changed", force, s.Spec.Stack)
	}
	return nil
}

// CheckLost refuses to restore etcd while a quorum of main nodes runs or answers.
func (s Snapshots) CheckLost(ctx context.Context, connect func() (ops.Stack, error)) error {
	spec := s.Spec
	running := 0 // on clouds, CloudRecovery counts them
	if s.Cloud.Restorer != nil {
		names, count, err := s.Cloud.Restorer.MainNodes(ctx, spec.Stack)
		if running = count; err != nil || len(names) == 0 {
			return err
		}
	}
	why := "a quorum of its main nodes answers"
	if running > len(spec.Mains())/2 {
		why = fmt.Sprintf("%d of %d main nodes run, which is a quorum", running, len(spec.Mains()))
	} else {
		stack, err := connect()
		if err != nil {
			return nil
		}
		defer stack.API.Close()
		if _, err := ops.Ask(ctx, stack.API.Status); err != nil && !ops.Refused(err, http.StatusUpgradeRequired) {
			return nil
		}
	}
	return errNotLost(spec.Stack, why)
}

func errNotLost(stack, why string) error {
	return ops.WithNext(fmt.Errorf("nothing was restored, because stack %q is not lost: %s, and its data is newer than any snapshot", stack, why),
		"%s replaces missing main nodes; --force "+stack+" deletes the running ones", "up")
}

// Recovery replaces all main nodes of a local stack, and starts etcd on them from a snapshot. The caller has locked the stack.
type Recovery struct {
	Snapshots Snapshots
	Etcdutl   string // program
	// Revive opens the stack for replacing its main nodes, and nothing else.
	Revive  func(context.Context, EtcdData) (Revived, error)
	Operate stackstate.Operate
	Connect func() (ops.Stack, error)
	Status  func(api.Status) // shows the status while the nodes come back
}

// EtcdData returns the compressed archive of a main node's etcd folder.
type EtcdData = func(context.Context, api.Identity) (io.ReadCloser, error)

// Revived is a stack whose next update creates main nodes with data.
type Revived interface {
	Up(ctx context.Context, each func(engine.Event)) (engine.Summary, error)
	Close()
}

// Run returns the status when all nodes report again. If it stops early, run it again.
func (r Recovery) Run(ctx context.Context, chosen Snapshot) (st api.Status, err error) {
	spec := r.Snapshots.Spec
	defer func() { _ = os.RemoveAll(r.dir()) }()
	file, err := r.fetch(ctx, chosen)
	if err != nil {
		return st, err
	}
	packed, err := r.pack(ctx, file, spec.Mains()) // everything that can fail comes before the first change
	if err != nil {
		return st, err
	}
	mains, err := r.Revive(ctx, func(_ context.Context, node api.Identity) (io.ReadCloser, error) { return os.Open(packed[node.Name]) })
	if err != nil {
		return st, err
	}
	defer mains.Close()
	replace := func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		if err := r.Snapshots.Cloud.Restorer.RemoveMainNodes(ctx, spec.Stack); err != nil { // the new cluster must not meet old members
			return engine.Summary{}, err
		}
		return mains.Up(ctx, each)
	}
	if _, err := r.Operate(ctx, replace, "Restoring main nodes of stack "+spec.Stack, "Restored main nodes of stack "+spec.Stack); err != nil {
		return st, err
	}
	return r.finish(ctx)
}

// dir returns the folder for the files of a restore, which contain secrets.
func (r Recovery) dir() string {
	return filepath.Join(r.Snapshots.Home, "restore-"+r.Snapshots.Spec.Stack)
}

// finish waits until the other nodes have found the restored ones.
func (r Recovery) finish(ctx context.Context) (st api.Status, err error) {
	spec := r.Snapshots.Spec
	stack, err := r.Connect()
	if err != nil {
		return st, err
	}
	defer stack.API.Close()
	stack.Show.Start("Waiting for the other nodes of stack " + spec.Stack)
	recovered := func(st api.Status) bool {
		// The data of lost servers may be gone, and only the user can replace it.
		works := r.Snapshots.Cloud.InPlace || (st.Healthy && st.Settled)
		return works && st.Etcd.Healthy == len(spec.Mains())
	}
	if st, err = waitRecovered(ctx, stack, recovered, r.Status); err == nil {
		stack.Show.Done("Found the other nodes of stack " + spec.Stack)
	}
	return st, err
}

// checkKeysFormat refuses a snapshot whose keys the new controllers could not read.
func checkKeysFormat(file string) error {
	text, err := amend.Value(file, api.FormatKey)
	if err != nil || text == nil {
		return err
	}
	found, err := strconv.Atoi(string(text))
	if err != nil {
		return fmt.Errorf("read the format of the snapshot: %w", err)
	}
	return version.CheckFormat("the snapshot", found, version.KeysFormat)
}

// deploymentIn returns the deployment in a snapshot, or nil.
func deploymentIn(file string) (d *api.Deployment, err error) {
	text, err := amend.Value(file, api.DeploymentKey)
	if err != nil || text == nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, fmt.Errorf("read the deployment in the snapshot: %w", err)
	}
	return d, nil
}

// checkOwner refuses the snapshot of another stack. The nodes would obey its assignments.
func checkOwner(file, stack string) error {
	d, err := deploymentIn(file)
	if err != nil || d == nil || d.Stack == stack {
		return err
	}
	return ops.WithNext(fmt.Errorf("restore etcd of stack %q: the snapshot is of stack %q", stack, d.Stack), "%s shows this stack's snapshots", "etcd snapshot list")
}

// fetch checks a snapshot, and returns a copy with the latest keys.
func (r Recovery) fetch(ctx context.Context, chosen Snapshot) (string, error) {
	spec, dir := r.Snapshots.Spec, r.dir()
	latest, err := r.Snapshots.latest(ctx)
	if err != nil {
		return "", err
	}
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil { // the folder of a killed run
		return "", fmt.Errorf("prepare to restore: %w", err)
	}
	file := filepath.Join(dir, "snapshot.db")
	err = r.Snapshots.read(ctx, chosen, func(content io.Reader) error {
		got, err := snapshot.Write(file, content)
		if err == nil && got.SHA256 != chosen.SHA256 {
			err = fmt.Errorf("snapshot %s is damaged: its SHA-256 is %s, not %s", chosen.Name, got.SHA256, chosen.SHA256)
		}
		return err
	})
	if err == nil {
		err = checkKeysFormat(file)
	}
	if err == nil {
		err = checkOwner(file, spec.Stack)
	}
	if err == nil && latest != nil {
		err = amend.Replace(file, latest.Pattern, latest.Values)
	}
	if err == nil {
		err = kinds.PrepareRestore(snapshotFile(file))
	}
	return file, err
}

// snapshotFile implements kind.Snapshot.
type snapshotFile string

func (f snapshotFile) Value(key string) ([]byte, error) { return amend.Value(string(f), key) }

func (f snapshotFile) Replace(pattern string, with map[string]string) error {
	return amend.Replace(string(f), pattern, with)
}

// pack creates the etcd data of each main node from a snapshot. It packs each into an archive, and returns the files by node.
func (r Recovery) pack(ctx context.Context, file string, mains []api.Peer) (map[string]string, error) {
	spec, dir := r.Snapshots.Spec, r.dir()
	cluster := snapshot.Restoration{
		Etcdutl: r.Etcdutl, File: file,
		Token: fmt.Sprintf("devctl-%s-%s", spec.Stack, time.Now().UTC().Format(time.RFC3339Nano)),
	}
	for _, m := range mains {
		cluster.Members = append(cluster.Members, snapshot.Member{Name: m.Name, Peer: "https://" + net.JoinHostPort(m.Address, strconv.Itoa(api.EtcdPeerPort))})
	}
	packed := map[string]string{}
	for _, m := range cluster.Members {
		data := filepath.Join(dir, m.Name)
		if err := cluster.Restore(ctx, m, data); err != nil {
			return nil, err
		}
		packed[m.Name] = data + ".tar.gz"
		if err := packFile(packed[m.Name], data); err != nil {
			return nil, err
		}
		if err := os.RemoveAll(data); err != nil {
			return nil, fmt.Errorf("prepare to restore: %w", err)
		}
	}
	return packed, nil
}

func packFile(file, data string) error {
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("prepare to restore: %w", err)
	}
	return errors.Join(snapshot.Pack(f, data, filepath.Base(api.EtcdDataDir)), f.Close())
}

// waitRecovered waits until the stack is healthy after etcd was restored. It only counts new heartbeats, because the
// snapshot contains old ones. seen receives each status before that.
func waitRecovered(ctx context.Context, s ops.Stack, recovered func(api.Status) bool, seen func(api.Status)) (last api.Status, err error) {
	limited, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	beats := ops.Heartbeats{}
	for {
		st, err := s.API.Status(limited)
		if err == nil {
			last = st
			if beats.Renewed(st) && recovered(st) {
				return st, nil
			}
			seen(st)
		}
		if !s.Pause(limited, ops.PollEvery) {
			if ctx.Err() != nil {
				return last, ops.WithNext(ctx.Err(), "the main nodes are back: %s shows the progress of the other nodes", "status --watch")
			}
			return last, ops.WithNext(fmt.Errorf("the main nodes are back, but after %s stack %q is not healthy:%s", recoverTimeout, s.Name, ops.Problems(last)),
				"%s shows more", "status")
		}
	}
}
