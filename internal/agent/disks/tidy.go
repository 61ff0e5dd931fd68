package disks

import (
	"context"
	"errors"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/base/child"
	"devctl/internal/etcd/snapshot"
)

const (
	// spareSnapshots is how many snapshots of etcd a nearly full disk keeps.
	spareSnapshots = 3
	// spareJournal is how much of the journal stays when writes are about to fail.
	spareJournal = "64M"
)

// Tidy deletes the older snapshots of etcd and the older part of the journal, if their disks need the space.
func Tidy(ctx context.Context) (failures error) {
	if stateOf(api.SnapshotsDir, false).Low() {
		failures = snapshot.Dir(api.SnapshotsDir).Trim(spareSnapshots, time.Now())
	}

	if stateOf(logsDir, false).Critical() { // it comes last, because it may say what has filled the disk
		if err := child.Run(ctx, "journalctl", "--quiet", "--vacuum-size="+spareJournal); err != nil {
			failures = errors.Join(failures, fmt.Errorf("shrink the journal: %w", err))
		}
	}
	return failures
}
