package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/ops"
)

// The default time limits of a last backup. A broken stack may never finish one, and its user must learn that soon.
const (
	lastBackupTimeout   = time.Hour
	brokenBackupTimeout = 90 * time.Second
)

// LastBackup saves the data of a stack that is about to be destroyed.
type LastBackup struct {
	// Obstacle is why there will be no backup. PostgreSQL's commits may still reach its archive.
	Obstacle error
	// Optional is set if the stack is known to have no data that only this backup can save.
	Optional bool

	status   api.Status
	hasDumps bool // a service has a backup command
}

// Answered reports whether the controllers have responded.
func (b LastBackup) Answered() bool { return b.status.Stack != "" }

// PlanLastBackup finds out whether a stack needs a last backup, and can take one. It changes nothing. kept has no
// spec if that is invalid.
func PlanLastBackup(ctx context.Context, s ops.Stack, kept Catalog) LastBackup {
	st, err := ops.Ask(ctx, s.API.Status)
	var now api.Assigned
	if err == nil {
		now, err = ops.Ask(ctx, s.API.Assignments)
	}
	if ops.Refused(err, http.StatusUpgradeRequired) {
		return LastBackup{Obstacle: err}
	}
	if err != nil {
		return LastBackup{Obstacle: ops.WithNext(errors.New("the controllers do not respond"), "%s shows why", "status")}
	}

	b := LastBackup{status: st, Optional: !holdsData(st, now)}
	running := cmp.Or(now.Deployment, &api.Deployment{})
	b.hasDumps = slices.ContainsFunc(running.Services, func(s api.Service) bool { return s.Labels[api.LabelBackupCommand] != "" })
	switch {
	case st.Deployed == "": // if the controllers have lost their data, the disks of the other nodes are still full
		b.Obstacle = errors.New("nothing is deployed")
		b.Optional = false
	case running.Backups.Recovering != "":
		b.Obstacle = errors.New("its recovery is unfinished")
		b.Optional = true
	case kept.Spec == nil:
		b.Obstacle = errors.New("it needs a valid spec")
	case now.Deployment != nil && running.Facts().BackupBucket && running.Backups.Folder == "":
		b.Obstacle = ops.WithNext(errors.New("the stack has no bucket for backups yet"), "%s creates one", "up")
	default:
		b.Obstacle = cmp.Or(checkVolumesIncluded(ctx, s), checkSuccessor(ctx, s, st, kept))
	}
	return b
}

// holdsData reports whether a stack has a database or a volume.
func holdsData(st api.Status, now api.Assigned) bool {
	hasPostgres := slices.ContainsFunc(st.Postgres, func(server api.PostgresServer) bool { return !server.Deleted })
	return hasPostgres || holdsKeys(st, now) || now.HasVolumes()
}

// checkVolumesIncluded covers the deployment of an old snapshot of etcd, which may leave volumes out of backups.
func checkVolumesIncluded(ctx context.Context, s ops.Stack) error {
	names := UnsavedVolumes(ctx, s.API)
	if len(names) == 0 {
		return nil
	}
	return ops.WithNext(fmt.Errorf("its backups leave out the volumes (%s)", strings.Join(names, ", ")), "%s adds them", "up")
}

// checkSuccessor refuses the first backup of a new stack next to those of an earlier one. Its fresh databases and
// volumes would become what `recover` brings back.
func checkSuccessor(ctx context.Context, s ops.Stack, st api.Status, kept Catalog) error {
	own := st.Backups
	if own.Last != nil || own.Restore != nil && own.Restore.Problem == "" {
		return nil
	}
	if len(st.Services)+len(st.Postgres) == 0 { // only users write to Redis then, and without keys there is no backup
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, listTimeout)
	defer cancel()
	all, err := kept.List(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	key, err := ops.Ask(ctx, s.API.BackupKey) // a recovered stack keeps it
	if sealed := all[0].Secrets; err == nil && sealed != nil && sealed.StackID() == backup.StackID(key) {
		return nil
	}
	err = fmt.Errorf("the stack is new, and its data would hide backup %s of an earlier stack", all[0].Name)
	return ops.WithNext(err, "%s takes one anyway", "backup create")
}

// Limit returns the time limit of the backup. timeout is the user's, or 0.
func (b LastBackup) Limit(timeout time.Duration) time.Duration {
	if !b.status.Healthy && len(b.status.Conditions.With(api.CodeStackClosed)) == 0 {
		return cmp.Or(timeout, brokenBackupTimeout)
	}
	return cmp.Or(timeout, lastBackupTimeout)
}

// Closes reports whether TakeClosed stops the services: the stack has data, and can save it.
func (b LastBackup) Closes() bool { return b.Obstacle == nil && !b.Optional }

// TakeClosed is Take for a stack that must accept no write after its backup. The controllers stop its services and
// close its databases first. After an error, the caller must Reopen it.
func (b LastBackup) TakeClosed(ctx context.Context, s ops.Stack, timeout time.Duration) error {
	if !b.Closes() {
		return b.Take(ctx, s, timeout)
	}
	timeout = b.Limit(timeout)

	if b.hasDumps && b.status.Healthy { // a stopped service cannot run its command
		if _, err := Create(ctx, s, timeout); err != nil {
			return err
		}
	}

	limited, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	_, err := s.Drop(limited, api.DropRequest{DropSubject: api.WholeStack, Full: b.status.Healthy}, "stack "+s.Name)
	if err != nil && limited.Err() != nil && ctx.Err() == nil {
		return errLate(timeout)
	}
	return err
}

func errLate(timeout time.Duration) error {
	return fmt.Errorf("it was not complete after %s (--timeout gives it more time)", timeout)
}

// Take takes the backup unless there is an obstacle, and then archives PostgreSQL's last commits. timeout limits each
// of these, and may be 0 for the default.
func (b LastBackup) Take(ctx context.Context, s ops.Stack, timeout time.Duration) error {
	timeout = b.Limit(timeout)

	var failures []error
	if b.Obstacle == nil {
		failures = append(failures, b.take(ctx, s, timeout))
	}

	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, server := range b.status.Postgres {
		if !isArchived(b.status, server) {
			continue
		}
		if err := flushPostgres(ctx, s, server); err != nil {
			failures = append(failures, fmt.Errorf("archive the last commits of PostgreSQL server %s: %w", server.Name, err))
		}
	}
	return errors.Join(failures...)
}

// start asks for a full backup, because an earlier one may have damage that no verification has found yet. A broken
// stack has no time for that.
func (b LastBackup) start(ctx context.Context, s ops.Stack) (api.BackupTask, error) {
	if b.status.Healthy {
		return ops.Ask(ctx, s.API.FullBackup)
	}
	return ops.Ask(ctx, s.API.Backup)
}

func (b LastBackup) take(ctx context.Context, s ops.Stack, timeout time.Duration) error {
	task, err := b.start(ctx, s)
	if err == nil && task.Running() {
		task, err = followBackup(ctx, s, timeout, task)
	}
	switch {
	case errors.Is(err, ops.ErrLate):
		return errLate(timeout)
	case err == nil && task.Missing != "":
		return errors.New(task.Missing)
	case err == nil && task.Unchecked != "":
		return errors.New(task.Unchecked)
	}
	return err
}
