// Package backups takes, finds and restores backups, and recovers a lost stack from one. Each product has a file with
// its step of the restore.
package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/ops"
)

// Create takes a backup and waits until it has ended. One that lacks parts is an error, and sets the task's Missing.
func Create(ctx context.Context, s ops.Stack, timeout time.Duration) (api.BackupTask, error) {
	task, err := s.API.Backup(ctx)
	if err != nil {
		return task, err
	}
	task, err = followBackup(ctx, s, timeout, task)
	if err == nil && task.Missing != "" {
		err = errors.New(task.Missing)
	}
	return task, ops.WithNext(err, "%s tries again", "backup create")
}

// savedKeep is how many backups of a stack devctl's data folder keeps.
const savedKeep = 28

// Save takes a backup, and stores it on this machine. It calls progress with the number of keys so far.
func Save(ctx context.Context, s ops.Stack, dir backup.Dir, now time.Time, timeout time.Duration, progress func(keys int64)) (backup.Info, error) {
	s.Show.Start("Saving a backup of stack " + s.Name)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	draft, err := backup.NewDraft(dir, backup.Name(now))
	if err != nil {
		return backup.Info{}, err
	}
	draft.Progress = func(keys, _ int64) { progress(keys) }
	if all, _ := dir.List(); len(all) > 0 { // without them, it is a full copy
		draft.Last = all[0].Name
	}
	info, err := downloadBackup(ctx, s, draft)
	if err == nil {
		err = dir.Prune(backup.Rule{Keep: savedKeep}, info.Name)
	}
	if err != nil {
		return info, ops.WithNext(fmt.Errorf("save a backup: %w", err), "%s shows the state of the stack", "status")
	}
	s.Show.Done("Saved a backup of stack " + s.Name)
	return info, nil
}

func downloadBackup(ctx context.Context, s ops.Stack, draft *backup.Draft) (backup.Info, error) {
	now, err := ops.Ask(ctx, s.API.Assignments)
	if err != nil {
		return backup.Info{}, err
	}
	if now.Deployment == nil {
		return backup.Info{}, errors.New("nothing is deployed yet")
	}
	client := kind.BackupClient{Origin: s.API, Assigned: now, Archives: kinds.Archives(*now.Deployment), After: s.After}
	return kinds.BackupSources.Download(ctx, client, draft)
}

func followBackup(ctx context.Context, s ops.Stack, timeout time.Duration, task api.BackupTask) (api.BackupTask, error) {
	current := func(b api.BackupStatus) *api.BackupTask { return b.Backup }
	return follow(ctx, s, "Backing up stack "+s.Name, "Backed up stack "+s.Name, timeout, task, current)
}

// follow waits until a task of the controllers has ended. The function of selects it in their status.
func follow(ctx context.Context, s ops.Stack, title, done string, timeout time.Duration, task api.BackupTask, of func(api.BackupStatus) *api.BackupTask) (api.BackupTask, error) {
	s.Show.Start(title)
	s.Show.Wait("the leading controller")
	_, err := s.Wait(ctx, ops.Condition{Who: title, Until: "it is complete", Timeout: timeout, Fits: func(st api.Status) bool {
		now := of(st.Backups)
		if now == nil || now.Begun.Before(task.Begun) {
			return false // older than the request
		}
		task = *now
		switch {
		case !task.Running():
			return true
		case task.Problem != "":
			s.Show.Wait("the next try (" + task.Problem + ")")
		case task.Keys < task.Of:
			s.Show.Wait(task.Progress())
		default:
			s.Show.Wait("the data to be copied")
		}
		return false
	}})
	switch {
	case ctx.Err() != nil:
		return task, ops.WithNext(ctx.Err(), "the controllers continue: %s shows their progress", "status")
	case err != nil:
		return task, ops.WithNext(err, "%s shows the progress of the controllers", "status")
	case task.Problem != "":
		return task, fmt.Errorf("backup %s: %s", task.Backup, task.Problem)
	}
	s.Show.Done(done)
	return task, nil
}

// Encrypted reports whether all parts of the stack's backups need its key. Without an answer it returns false.
func Encrypted(ctx context.Context, c ops.Observer) bool {
	st, _ := ops.Ask(ctx, c.Status)
	return st.Backups.Encrypted
}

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
func PlanLastBackup(ctx context.Context, s ops.Stack, kept Catalog) LastBackup {
	if kept.KeptIn() == "" {
		return LastBackup{Obstacle: errors.New("the spec has no devctl:backups.bucket")}
	}
	st, err := ops.Ask(ctx, s.API.Status)
	switch {
	case err != nil:
		return LastBackup{Obstacle: errors.New("the controllers do not respond")}
	case st.Deployed == "":
		return LastBackup{Obstacle: errors.New("nothing is deployed")}
	}
	return LastBackup{Obstacle: checkSuccessor(ctx, s, st.Backups, kept), status: st}
}

// checkSuccessor refuses the first backup of a new stack next to those of an earlier one. Its empty databases and
// volumes would become what `recover` brings back.
func checkSuccessor(ctx context.Context, s ops.Stack, own api.BackupStatus, kept Catalog) error {
	if own.Last != nil || own.Restore != nil && own.Restore.Problem == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	all, err := kept.List(ctx)
	if err != nil || len(all) == 0 {
		return err
	}
	key, err := ops.Ask(ctx, s.API.BackupKey) // a recovered stack keeps it
	if sealed := all[0].Secrets; err == nil && sealed != nil && sealed.KeyID == backup.KeyID(key) {
		return nil
	}
	err = fmt.Errorf("the stack is new, and its data would hide backup %s of an earlier stack", all[0].Name)
	return ops.WithNext(err, "%s takes one anyway", "backup create")
}

// Take takes the backup unless there is an obstacle, and then archives PostgreSQL's last commits. timeout limits each
// of these, and may be 0 for the default.
func (b LastBackup) Take(ctx context.Context, s ops.Stack, timeout time.Duration) error {
	if !b.status.Healthy {
		timeout = cmp.Or(timeout, brokenBackupTimeout)
	}
	timeout = cmp.Or(timeout, lastBackupTimeout)
	var failures []error
	if b.Obstacle == nil {
		failures = append(failures, takeLastBackup(ctx, s, timeout))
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

func takeLastBackup(ctx context.Context, s ops.Stack, timeout time.Duration) error {
	task, err := ops.Ask(ctx, s.API.Backup)
	if err == nil && task.Running() {
		task, err = followBackup(ctx, s, timeout, task)
	}
	switch {
	case errors.Is(err, ops.ErrLate):
		return fmt.Errorf("the last backup was not complete after %s", timeout)
	case err == nil && task.Missing != "":
		return errors.New(task.Missing)
	case err == nil && task.Unchecked != "":
		return errors.New(task.Unchecked)
	}
	return err
}
