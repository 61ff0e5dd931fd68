package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"devctl/internal/ops"
)

// snapshot downloads a snapshot of etcd, which checks it.
func (t Trial) snapshot(ctx context.Context) (string, error) {
	private, err := os.MkdirTemp("", "devctl-verify-")
	if err != nil {
		return "", ops.WithNext(err, "set TMPDIR to a writable folder")
	}
	defer os.RemoveAll(private)
	_, _, err = t.Stack.SaveSnapshot(ctx, "", filepath.Join(private, "snapshot"), time.Now())
	return "downloaded and checked a snapshot of etcd", err
}

// backups checks that the controllers write their copies, and that this machine finds them. It takes no backup, which may pause services.
func (t Trial) backups(ctx context.Context) (string, error) {
	if t.Backups.KeptIn() == "" {
		return "", skipped("the stack takes no backups: the spec has no devctl:backups.bucket")
	}
	all, err := t.Backups.List(ctx)
	if err == nil {
		err = t.awaitSnapshot(ctx)
	}
	detail := fmt.Sprintf("the controllers store snapshots, and this machine finds %s", ops.Count(len(all), "backup", "backups"))
	return detail, ops.WithNext(err, "%s shows what the controllers tried", "logs devctl-controller")
}

// awaitSnapshot waits for the first snapshot of a new stack.
func (t Trial) awaitSnapshot(ctx context.Context) error {
	for {
		st, err := t.Stack.Status(ctx)
		if problem := cmp.Or(st.Backups.SnapshotProblem, st.Backups.BackupProblem); problem != "" {
			return errors.New(problem)
		}
		if err != nil || !st.Backups.Snapshot.IsZero() {
			return err
		}
		t.Stack.Show.Wait("the first snapshot")
		select {
		case <-ctx.Done():
			return errors.New("the controllers have not stored a snapshot yet")
		case <-t.Stack.After(time.Second):
		}
	}
}
