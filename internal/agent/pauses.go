package agent

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"devctl/internal/base/filelock"
)

// awaitBackups leaves the tasks of a volume's users to a later pass while a backup copies the volume. A stop waits too,
// because it would end the unit's pause. No copy of the other tasks' volumes starts before release is called.
func (r *reconciler) awaitBackups(tasks []task) (left []task, release func()) {
	var shared []*os.File
	isCopied := func(volume string) bool {
		lock, err := os.Open(filepath.Join(r.pausesDir, volume))
		if err != nil { // it has had no backup since the boot
			return false
		}
		shared = append(shared, lock)
		return errors.Is(filelock.TryShare(lock), filelock.ErrHeld)
	}

	left = slices.DeleteFunc(tasks, func(t task) bool { return slices.ContainsFunc(r.volumesOf(t.Unit), isCopied) })
	return left, func() {
		for _, lock := range shared {
			filelock.Release(lock)
		}
	}
}

// volumesOf returns the volumes that a unit has or will have, with the replicated ones.
func (r *reconciler) volumesOf(unit string) []string {
	owned := r.owned[unit] // only Volumes is set if the unit has not changed since 0.7.0
	return slices.Concat(owned.Volumes, owned.Mounted, r.desired[unit].Instance.Mounted())
}
