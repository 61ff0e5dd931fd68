package driver

import (
	"context"
	"io"

	"devctl/images"
	"devctl/internal/backup"
	"devctl/internal/clouds/driver/process"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/pki"
	"devctl/stacks"
)

// Host is this machine as the place where nodes run. It finds the resources of a stack by its name, without a spec or a state.
type Host struct {
	// Preflight checks whether a stack can be created. Each error says what to do.
	Preflight func(ctx context.Context, spec *stacks.Spec) []error
	// Artifacts builds what nodes need from a set of images, unless it exists. Purge removes what no stack uses.
	Artifacts func(ctx context.Context, set *images.Set, log func(string)) error
	Purge     func(ctx context.Context) error
	// ReleaseImages removes the images that were built for a stack of any provider, except those in keep.
	ReleaseImages func(ctx context.Context, stack string, keep []string) error
	// PruneServices removes unused images from a stack's workers.
	PruneServices func(ctx context.Context, stack string, used func() ([]string, error)) error
	// Supervised returns nil if the stack's groups keep their size automatically.
	Supervised func(ctx context.Context, stack string) error
	// ErrNoSupervisor is in the errors of a host that cannot run a supervisor at all.
	ErrNoSupervisor error
	// Leftovers lists the resources of a stack, and Sweep removes them.
	Leftovers func(ctx context.Context, stack string) ([]string, error)
	Sweep     func(ctx context.Context, stack string) error
	// Park stops a stack and keeps its data, until Resume starts its machines again.
	Park, Resume func(ctx context.Context, stack string) error
	Parked       func(ctx context.Context, stack string) (bool, error)
	// Authority returns the stack's CA with its key.
	Authority func(ctx context.Context, stack string) (pki.Pair, error)
	// WithData returns the workers whose disks have files in volumes. It needs no controller.
	WithData func(ctx context.Context, stack string) ([]string, error)
	// Backups stay after their stack, in the volume that BackupVolume names.
	Backups      Backups
	BackupVolume func(stack string) string
	ReadBackups  func(stack string) backup.Reader
	// Scratch runs the engines that open a backup, also that of a cloud.
	Scratch process.Scratch
}

// Backups are a stack's backups on this machine. The stack may be deleted.
type Backups interface {
	// List returns them, the latest first.
	List(ctx context.Context, stack string) ([]backup.Info, error)
	// Remove deletes the place where they are stored.
	Remove(ctx context.Context, stack string) error
	// Where describes this place.
	Where(stack string) string
}

// Restorer gives access to the snapshots that controllers took, and to the main nodes that can use them.
type Restorer interface {
	Read(ctx context.Context, stack, name string, use func(io.Reader) error) error
	// Latest returns the latest keys of the Redis servers, or nil.
	Latest(ctx context.Context, stack string) (*snapshot.Latest, error)
	// MainNodes lists the existing main nodes and counts the running ones.
	MainNodes(ctx context.Context, stack string) (names []string, running int, err error)
	RemoveMainNodes(ctx context.Context, stack string) error
}
