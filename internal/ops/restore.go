package ops

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	"devctl/internal/api"
	"devctl/internal/snapshot"
	"devctl/internal/snapshot/amend"
	"devctl/stacks"
)

const (
	saveTimeout = 5 * time.Minute // for the transfer of a snapshot to this machine
	// recoverTimeout is how long all nodes have to report again.
	recoverTimeout = 3 * time.Minute
	pollEvery      = 100 * time.Millisecond
)

// SaveSnapshot takes a snapshot of etcd and saves it in a file, which only appears when it is complete. Without a file, it
// adds the snapshot to dir. It returns the file.
func (s Stack) SaveSnapshot(ctx context.Context, dir snapshot.Dir, file string, now time.Time) (saved string, revision int64, err error) {
	arrived, err := os.CreateTemp("", "devctl-snapshot-*") // has mode 0600
	if err != nil {
		return "", 0, fmt.Errorf("save a snapshot: %w", err)
	}
	defer func() { _ = errors.Join(arrived.Close(), os.Remove(arrived.Name())) }()
	limited, cancel := context.WithTimeout(ctx, saveTimeout)
	defer cancel()
	if revision, err = s.API.Snapshot(limited, arrived); err != nil {
		return "", 0, WithNext(err, "%s shows whether etcd has a quorum", "status")
	}
	if _, err := arrived.Seek(0, io.SeekStart); err != nil {
		return "", 0, fmt.Errorf("save a snapshot: %w", err)
	}
	if file != "" {
		_, err := snapshot.Write(file, arrived)
		return file, revision, err
	}
	info, err := dir.Add(limited, now, revision, arrived)
	return filepath.Join(string(dir), snapshot.Data(info.Name)), revision, err
}

// MainNodes are the machines of a stack's main nodes.
type MainNodes interface {
	// MainNodes lists the existing main nodes and counts the running ones.
	MainNodes(ctx context.Context, stack string) (names []string, running int, err error)
}

// CheckLost refuses to restore etcd while a quorum of main nodes runs or answers.
func CheckLost(ctx context.Context, spec *stacks.Spec, mains MainNodes, connect func() (Stack, error)) error {
	names, running, err := mains.MainNodes(ctx, spec.Stack)
	if err != nil || len(names) == 0 {
		return err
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
		if _, err := ask(ctx, stack.API.Status); err != nil {
			return nil
		}
	}
	return WithNext(fmt.Errorf("nothing was restored, because stack %q is not lost: %s, and its data is newer than any snapshot", spec.Stack, why),
		"%s replaces missing main nodes; --force "+spec.Stack+" deletes the running ones", "up")
}

// checkOwner refuses the snapshot of another stack. The nodes would obey its assignments.
func checkOwner(file, stack string) error {
	text, err := amend.Value(file, api.DeploymentKey)
	if err != nil || text == nil {
		return err
	}
	var d api.Deployment
	if err := json.Unmarshal(text, &d); err != nil {
		return fmt.Errorf("read the deployment in the snapshot: %w", err)
	}
	if d.Stack != stack {
		return WithNext(fmt.Errorf("restore etcd of stack %q: the snapshot is of stack %q", stack, d.Stack), "%s shows this stack's snapshots", "etcd snapshot list")
	}
	return nil
}

// PackMembers creates the etcd data of each main node from a snapshot. It packs each into an archive in the new folder
// dir and returns the files by node. read calls its argument with the snapshot. servers are the latest keys of the Redis
// servers, if they are known.
func PackMembers(ctx context.Context, spec *stacks.Spec, chosen snapshot.Info, read func(func(io.Reader) error) error, servers *snapshot.Latest,
	etcdutl, dir string) (map[string]string, error) {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o700)); err != nil { // the folder of a killed run
		return nil, fmt.Errorf("prepare to restore: %w", err)
	}
	file := filepath.Join(dir, "snapshot.db")
	err := read(func(r io.Reader) error {
		got, err := snapshot.Write(file, r)
		if err == nil && got.SHA256 != chosen.SHA256 {
			err = fmt.Errorf("snapshot %s is damaged: its SHA-256 is %s, not %s", chosen.Name, got.SHA256, chosen.SHA256)
		}
		return err
	})
	if err == nil {
		err = checkOwner(file, spec.Stack)
	}
	if err == nil && servers != nil {
		err = amend.Replace(file, servers.Pattern, servers.Values)
	}
	if err != nil {
		return nil, err
	}
	r := snapshot.Restoration{
		Etcdutl: etcdutl, File: file,
		Token: fmt.Sprintf("devctl-%s-%s", spec.Stack, time.Now().UTC().Format(time.RFC3339Nano)),
	}
	for _, m := range spec.Mains() {
		r.Members = append(r.Members, snapshot.Member{Name: m.Name, Peer: "https://" + net.JoinHostPort(m.Address, strconv.Itoa(api.EtcdPeerPort))})
	}
	packed := map[string]string{}
	for _, m := range r.Members {
		data := filepath.Join(dir, m.Name)
		if err := r.Restore(ctx, m, data); err != nil {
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

// WaitRecovered waits until the stack is healthy after etcd was restored. It only counts new heartbeats, because the
// snapshot contains old ones. Heartbeats in the first answer count as old: the clocks of this machine and the nodes may
// differ. seen receives each status before that.
func (s Stack) WaitRecovered(ctx context.Context, mains int, seen func(api.Status)) (last api.Status, err error) {
	limited, cancel := context.WithTimeout(ctx, recoverTimeout)
	defer cancel()
	var old map[string]time.Time // heartbeats by node
	for {
		st, err := s.API.Status(limited)
		if err == nil {
			last = st
			if old == nil {
				old = map[string]time.Time{}
				for _, n := range st.Nodes {
					old[n.Name] = n.LastHeartbeat
				}
			}
			stale := slices.ContainsFunc(st.Nodes, func(n api.NodeStatus) bool { return n.LastHeartbeat.Equal(old[n.Name]) })
			if st.Healthy && st.Settled && !stale && st.Etcd.Healthy == mains {
				return st, nil
			}
			seen(st)
		}
		select {
		case <-limited.Done():
			if ctx.Err() != nil {
				return last, WithNext(ctx.Err(), "the main nodes are back: %s shows the progress of the other nodes", "status --watch")
			}
			return last, WithNext(fmt.Errorf("the main nodes are back, but after %s stack %q is not healthy:%s", recoverTimeout, s.Name, problems(last)),
				"%s shows more", "status")
		case <-s.After(pollEvery):
		}
	}
}
