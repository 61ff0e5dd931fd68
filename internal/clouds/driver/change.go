package driver

import (
	"context"

	"devctl/internal/backup"
	"devctl/internal/clouds/price"
	"devctl/stacks"
)

// Change is a stack before and after an update.
type Change struct {
	Spec           *stacks.Spec
	ID             string // see Account.Unsaved; empty for a stack without a state
	Saved, Planned []Resource
	Workers        int // the least number of workers before the update, which no resource may show
}

// Inspector is an Account that says what an update would meet in it.
type Inspector interface {
	// Namesake names a resource of another stack with the same name, or returns "".
	Namesake(ctx context.Context, c Change) (string, error)
	// Quotas returns the quotas that new accounts reach first, also if it cannot read all. One is zero if the update
	// needs no more of it.
	Quotas(ctx context.Context, c Change) ([]Quota, error)
	// Prices returns today's prices. It leaves out the items that the cloud does not know.
	Prices(ctx context.Context, region string, items []price.Item) (price.List, error)
	// BackupFolder opens s3://bucket/folder.
	BackupFolder(folder string) OwnedFolder
}

// ZonedAccount is an Account whose region has several zones.
type ZonedAccount interface {
	AvailabilityZones(ctx context.Context) ([]string, error)
}

// Explainer is an Account that knows more about a failed resource than its provider says.
type Explainer interface {
	// Cause returns "" if it knows no more. The resource only has its type and its name.
	Cause(ctx context.Context, stack string, failed Resource) (string, error)
}

// Quota is a limit of an account.
type Quota struct {
	Name              string // plural
	Limit, Used, More int
	Remedy            string
}

// OwnedFolder is a folder for backups that notes which project uses it.
type OwnedFolder interface {
	// Owner returns "" if there is no note.
	Owner(ctx context.Context) (project string, err error)
	SetOwner(ctx context.Context, project string) error
	List(ctx context.Context) ([]backup.Info, error)
}

// KeyAccount is an Account that must have the SSH keys of new machines.
type KeyAccount interface {
	// UploadKeys adds those of a spec that are missing, and returns their names. Other stacks may use them too.
	UploadKeys(ctx context.Context, spec *stacks.Spec) ([]string, error)
}
