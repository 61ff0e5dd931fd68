package kind

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
)

// BackupSource adds the parts of one kind to backups. Small data only needs an Archive.
type BackupSource struct {
	// Save adds them on the leader, and Download on a user's machine. Both note a part that fails, and continue. They
	// only return an error if they cannot tell which parts there are.
	Save     func(ctx context.Context, c Controller, d *backup.Draft) error
	Download func(ctx context.Context, c BackupClient, d *backup.Draft) error
	// Away returns the parts that are known to be out of reach. Their return starts a backup. It may be nil.
	Away func(s State) []backup.Part
	// Secrets returns those that a recovered stack needs with the data, by name. It may be nil.
	Secrets func(ctx context.Context, c Controller) (map[string]string, error)
	// Routes are added to the controllers' API. It may be nil.
	Routes func(c Controller) []Route
	// Drops is the kind's share in an api.Drop.
	Drops Dropper
}

// Dropper has the steps of an api.Drop that depend on the product. Any field may be missing.
type Dropper struct {
	// Kind is the kind of drop for one of its servers or volumes.
	Kind api.DropKind
	// Stop ends the sessions of clients with the data that closed selects. It fails while that still takes new ones.
	Stop func(ctx context.Context, c Controller, s State, closed func(api.DropSubject) bool) error
	// Resume fails until the data that opens selects takes clients again.
	Resume func(ctx context.Context, c Controller, s State, opens func(api.DropSubject) bool) error
	// Empty reports whether a server is known to have no data.
	Empty func(ctx context.Context, c Controller, s State, d api.Drop) (bool, error)
	// Archive saves a server without a backup of the whole stack, and describes what a restore would read.
	Archive func(ctx context.Context, c Controller, name string) (backup.Info, error)
	// SaveOnly adds the data of a drop to a backup. It is for replaced data without an Archive.
	SaveOnly func(ctx context.Context, c Controller, to *backup.Draft, d api.Drop) error
	// Undo replaces all data with that in the drop's backup, or with none. An atomic restore needs none.
	Undo func(ctx context.Context, c Controller, d api.Drop) error
	// Moves is set for volumes.
	Moves Mover
	// Delete deletes the data, or marks it as deleted. It succeeds if that is gone.
	Delete func(ctx context.Context, l Leader, d api.Drop) error
}

// Mover has the steps of a move.
type Mover struct {
	// Prepare fails if the new node has files under the same names.
	Prepare func(ctx context.Context, c Controller, g api.VolumeGroup) error
	Copy    func(ctx context.Context, c Controller, g api.VolumeGroup) error
	Switch  func(ctx context.Context, l Leader, g api.VolumeGroup) error
	// Discard deletes the files on the node that the stack does not use.
	Discard func(ctx context.Context, c Controller, node string, names []string) error
}

// CheckOpen refuses to write to data that a drop has closed, because its backup may already be taken.
func CheckOpen(v Values, subject api.DropSubject) error {
	for _, d := range Backups.In(v).Drops {
		switch {
		case !d.Closes():
		case d.Kind == api.DropStack:
			return Refuse(http.StatusConflict, "`devctl backup cancel` opens it.", "the stack is closed for its last backup")
		case slices.Contains(d.Subjects(), subject):
			return RefuseDuring(d.Operation())
		}
	}
	return nil
}

// RefuseDuring refuses a request that clashes with an operation.
func RefuseDuring(o api.Operation) error {
	hint := "Try again when `devctl status` no longer lists it."
	if o.Next != "" {
		hint += " " + strings.ToUpper(o.Next[:1]) + o.Next[1:] + "."
	}
	return Refuse(http.StatusConflict, hint, "%s has not ended", o)
}

// BackupClient is what Download can use.
type BackupClient struct {
	backup.Origin
	Assigned api.Assigned                         // its Deployment is not nil
	Archives []Archive                            // of all kinds
	After    func(time.Duration) <-chan time.Time // time.After
}

// ExistingSecrets returns the values of those secrets that the stack has.
func (c Controller) ExistingSecrets(ctx context.Context, names ...string) (map[string]string, error) {
	out := map[string]string{}
	for _, name := range names {
		switch value, err := c.Secret(ctx, name); {
		case err == nil:
			out[name] = value
		case !errors.Is(err, ErrNoSecret):
			return nil, err
		}
	}
	return out, nil
}

// BackupKeys returns the keys that the controllers have: the stack's own, and its former ones.
func (c Controller) BackupKeys(ctx context.Context) backup.Keys {
	return func(id string) (string, error) {
		key, err := c.BackupKey(ctx)
		if err != nil {
			return "", err
		}
		if !backup.HasKey(key, id) {
			return "", Refuse(http.StatusConflict, "`devctl backup restore` uses the keys on your machine.",
				"the backup is encrypted with the key of another stack")
		}
		return backup.KeysIn(key)(id)
	}
}

// BackupKey returns the stack's key for backups. The first call creates it.
func (c Controller) BackupKey(ctx context.Context) (string, error) {
	if err := c.CreateSecret(ctx, api.SecretBackupKey); err != nil {
		return "", err
	}
	return c.Secret(ctx, api.SecretBackupKey)
}

// CheckRecovered refuses a request to a stack that still waits for the data of a backup. d may be nil.
func CheckRecovered(d *api.Deployment) error {
	if d == nil || d.Backups.Recovering == "" {
		return nil
	}
	return &api.Error{Status: http.StatusConflict, Message: "the stack still waits for the data of backup " + d.Backups.Recovering,
		Hint: "Run `devctl recover` again to continue, or `devctl destroy` to give up."}
}
