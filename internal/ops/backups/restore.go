package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/web/ingress"
	"devctl/internal/ops"
)

// Restore is the plan to bring the selected parts of a backup into a stack.
type Restore struct {
	From    Stored
	Backups Catalog // has From
	Keys    Keys
	Now     time.Time // names the replaced data
	Timeout time.Duration
	// Replace are the parts from Occupied that the user has confirmed.
	Replace []backup.Part
	// NoBackup replaces the data of servers without a drop.
	NoBackup bool

	// recovering is the deployment that a new stack gets after its data, or nil. Such a restore replaces nothing. It
	// skips what is complete, so that it can be repeated.
	recovering *api.Deployment
}

// Restored is what a restore has done.
type Restored struct {
	Keys              int64
	NewServers        int // Redis servers that were missing
	Volumes, Postgres int
	Replaced          []string // the new volumes with the replaced data
	// Undo are the arguments of devctl that bring the replaced keys back.
	Undo []string
}

// restoring is a Restore in progress.
type restoring struct {
	Restore
	stack ops.Stack
	done  Restored
}

// restoreSteps has one step for each kind of part. Those that replace data come last: if an earlier one refuses the
// backup, the stack keeps all that it had.
var restoreSteps = []struct {
	kind    backup.PartKind
	restore func(r *restoring, ctx context.Context, names []string) error
}{
	{backup.ArchivePart, (*restoring).archives},
	{backup.ClusterPart, (*restoring).cluster},
	{backup.ServerPart, (*restoring).servers},
	{backup.PostgresPart, (*restoring).postgres},
	{backup.VolumePart, (*restoring).volumes},
}

// Run restores one kind of part after the other. If one fails, the error says how to restore the rest.
func (plan Restore) Run(ctx context.Context, s ops.Stack) (Restored, error) {
	ctx, cancel := context.WithTimeout(ctx, plan.Timeout)
	defer cancel()
	r := &restoring{Restore: plan, stack: s}
	left := slices.Clone(plan.From.Selected)
	for _, step := range restoreSteps {
		names := plan.From.SelectedNames(step.kind)
		if len(names) == 0 {
			continue
		}
		left = slices.DeleteFunc(left, func(p backup.Part) bool { return p.Kind == step.kind })
		if err := step.restore(r, ctx, names); err != nil {
			return r.done, r.explain(err, step.kind, left)
		}
	}
	return r.done, nil
}

// explain adds the commands that follow a failed step. left are the parts of the later steps.
func (r *restoring) explain(err error, failed backup.PartKind, left []backup.Part) error {
	parts := slices.DeleteFunc(slices.Clone(r.From.Selected), func(p backup.Part) bool { return p.Kind != failed })
	err = ops.WithNext(err, "%s tries again", RestoreCommand(r.From.Argument(), parts...))
	if next, ok := errors.AsType[*ops.NextError](err); ok && len(left) > 0 {
		next.Next += "; %s restores the rest, which is unchanged"
		next.Commands = append(next.Commands, RestoreCommand(r.From.Argument(), left...))
	}
	return err
}

// RestoreCommand returns the arguments of devctl that restore parts of a backup. Archives only come with a whole one.
func RestoreCommand(name string, parts ...backup.Part) string {
	command := "backup restore " + name
	for _, p := range parts {
		switch p.Kind {
		case backup.ClusterPart:
			command += " --cluster"
		case backup.ServerPart:
			command += " --redis " + p.Name
		case backup.PostgresPart:
			command += " --postgres " + p.Name
		case backup.VolumePart:
			command += " --volume " + p.Name
		}
	}
	return command
}

// check checks the files of a part, and returns how this machine opens them. It returns nil if the controllers can read
// them: they have the backup and its key.
func (r *restoring) check(ctx context.Context, p backup.Part) (backup.Opener, error) {
	if why := r.From.WhyUnchecked(p); why != "" {
		return nil, ops.WithNext(fmt.Errorf("devctl cannot read the %s in backup %s: %s", p, r.From.Name, why),
			"%s writes its RDB file; start its engine with that file, and copy the keys with %s",
			"backup export "+r.From.Name+" --to DIRECTORY", "redis import")
	}
	id := r.From.KeyOf(p)
	if r.From.files == nil {
		if id == "" {
			return nil, nil
		}
		own, err := ops.Ask(ctx, r.stack.API.BackupKey)
		if err != nil || backup.HasKey(own, id) {
			return nil, err
		}
	}
	if _, err := r.Keys.Read(id); id != "" && err != nil {
		return nil, ops.WithNext(fmt.Errorf("find the key of the %s: %w", p, err),
			"copy this file from a machine that created or destroyed the old stack")
	}
	files, err := r.Backups.Reader(ctx, r.From)
	if err != nil {
		return nil, err
	}
	return backup.CheckPart(ctx, files, r.From.Info, p, r.Keys.Read)
}

// checkFile is check for a part with one file.
func (r *restoring) checkFile(ctx context.Context, p backup.Part) (func() (io.ReadCloser, error), error) {
	open, err := r.check(ctx, p)
	if open == nil {
		return nil, err
	}
	return func() (io.ReadCloser, error) { return open(0) }, nil
}

// archives restores the data of other kinds of services. It skips those that have some, so it can be repeated.
func (r *restoring) archives(ctx context.Context, names []string) error {
	show := r.stack.Show
	for _, name := range names {
		part := backup.ArchivePart.Named(name)
		if !r.From.HasData(part) {
			continue
		}
		show.Start("Restoring " + name)
		open, err := r.checkFile(ctx, part)
		if err == nil {
			err = r.stack.API.RestoreArchive(ctx, r.From.Name, name, open)
		}
		switch refusal, refused := errors.AsType[*api.Error](err); {
		case err == nil:
			show.Done("Restored " + name)
		case refused && name == ingress.Archive && refusal.Status < http.StatusInternalServerError:
			show.Done("Skipped " + name + ": " + refusal.Message)
		case refused && refusal.Status == http.StatusPreconditionFailed:
			show.Done("Skipped " + name + ", which is not empty")
		default:
			return err
		}
	}
	return nil
}
