package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/backup"
)

// The default time limits of a last backup. A broken stack may never finish one, and must still be quick to remove.
const (
	lastBackupTimeout   = time.Hour
	brokenBackupTimeout = 20 * time.Second
)

// LastBackup saves the data of a stack that is about to be destroyed.
type LastBackup struct {
	// Obstacle is why there will be no backup. PostgreSQL's commits may still reach its archive.
	Obstacle error

	status api.Status
}

// PlanLastBackup finds out whether a stack can take a last backup. It changes nothing.
func (s Stack) PlanLastBackup(ctx context.Context, kept Catalog) LastBackup {
	if kept.KeptIn() == "" {
		return LastBackup{Obstacle: errors.New("the spec has no devctl:backups.bucket")}
	}
	st, err := ask(ctx, s.API.Status)
	switch {
	case err != nil:
		return LastBackup{Obstacle: errors.New("the controllers do not respond")}
	case st.Deployed == "":
		return LastBackup{Obstacle: errors.New("nothing is deployed")}
	}
	return LastBackup{Obstacle: s.checkSuccessor(ctx, st.Backups, kept), status: st}
}

// checkSuccessor refuses the first backup of a new stack next to those of an earlier one. Its empty databases and
// volumes would become what `recover` brings back.
func (s Stack) checkSuccessor(ctx context.Context, own api.BackupStatus, kept Catalog) error {
	if own.Last != nil || own.Restore != nil && own.Restore.Problem == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	all, err := kept.List(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	key, err := ask(ctx, s.API.BackupKey) // a recovered stack keeps it
	if sealed := all[0].Secrets; err == nil && sealed != nil && sealed.KeyID == backup.KeyID(key) {
		return nil
	}
	err = fmt.Errorf("the stack is new, and its data would hide backup %s of an earlier stack", all[0].Name)
	return WithNext(err, "%s takes one anyway", "backup create")
}

// Take takes the backup unless there is an obstacle, and then archives PostgreSQL's last commits. timeout limits each
// of these, and may be 0 for the default.
func (b LastBackup) Take(ctx context.Context, s Stack, timeout time.Duration) error {
	if !b.status.Healthy {
		timeout = cmp.Or(timeout, brokenBackupTimeout)
	}
	timeout = cmp.Or(timeout, lastBackupTimeout)
	var failures []error
	if b.Obstacle == nil {
		failures = append(failures, s.takeLastBackup(ctx, timeout))
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for _, server := range b.status.Postgres {
		if !isArchived(b.status, server) {
			continue
		}
		if err := s.flushPostgres(ctx, server); err != nil {
			failures = append(failures, fmt.Errorf("archive the last commits of PostgreSQL server %s: %w", server.Name, err))
		}
	}
	return errors.Join(failures...)
}

func (s Stack) takeLastBackup(ctx context.Context, timeout time.Duration) error {
	task, err := ask(ctx, s.API.Backup)
	if err == nil && task.Running() {
		task, err = s.followBackup(ctx, timeout, task)
	}
	switch {
	case errors.Is(err, errLate):
		return fmt.Errorf("the last backup was not complete after %s", timeout)
	case err == nil && task.Missing != "":
		return errors.New(task.Missing)
	}
	return err
}
