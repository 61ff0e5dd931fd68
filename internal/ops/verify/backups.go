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
	"devctl/internal/ops/backups"
	"devctl/internal/ops/etcdrestore"
)

// snapshot downloads a snapshot of etcd, which checks it.
func (t Trial) snapshot(ctx context.Context) (string, error) {
	private, err := os.MkdirTemp("", "devctl-verify-")
	if err != nil {
		return "", ops.WithNext(err, "set TMPDIR to a writable folder")
	}
	defer os.RemoveAll(private)
	_, _, err = etcdrestore.Save(ctx, t.Stack.API, "", filepath.Join(private, "snapshot"), time.Now())
	return "downloaded and checked a snapshot of etcd", err
}

// backups checks that the controllers write their copies, and that this machine finds them. It takes no backup, which may pause services.
func (t Trial) backups(ctx context.Context) (string, error) {
	if t.Backups.KeptIn() == "" {
		return "", skipped("the stack takes no backups: `devctl up` creates their bucket")
	}
	all, err := t.Backups.List(ctx)
	if err == nil {
		err = t.awaitSnapshot(ctx)
	}
	detail := fmt.Sprintf("the controllers store snapshots, and this machine finds %s", ops.Count(len(all), "backup", "backups"))
	return detail, ops.WithNext(err, "%s shows what the controllers tried", "logs devctl-controller")
}

// retention checks that the bucket keeps each full copy until there is another one.
func (t Trial) retention(ctx context.Context) (string, error) {
	days, err := t.Backups.CheckRetention(ctx)
	switch {
	case errors.Is(err, backups.ErrRetentionUnknown):
		return "", skipped(err.Error())
	case errors.Is(err, backups.ErrKeepsVersions):
		return fmt.Sprintf("backups can be read for %d days, but %s", days, err), nil
	case days == 0:
		return "no rule of the bucket deletes backups", err
	}
	return fmt.Sprintf("the bucket keeps backups for %d days", days), ops.WithNext(err, "change the rule, or the spec and run %s", "up")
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
		if !t.Stack.Pause(ctx, time.Second) {
			return errors.New("the controllers have not stored a snapshot yet")
		}
	}
}
