package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/services/containers"
	"devctl/internal/ops"
)

// firstTimeout limits the backup before a command drops data.
const firstTimeout = time.Hour

// SaveFirst takes a backup before a command deletes a part. It fails unless the backup has that part. Others may be missing.
func SaveFirst(ctx context.Context, s ops.Stack, part backup.Part) error {
	task, err := Create(ctx, s, firstTimeout)
	if task.Missing != "" && task.Problem == "" {
		err = checkSaved(ctx, s, part, task)
	}
	return refuseDeletion(ctx, part, err)
}

// refuseDeletion adds the way on to the reason why a part cannot be saved. why may be nil.
func refuseDeletion(ctx context.Context, part backup.Part, why error) error {
	if why == nil || ctx.Err() != nil {
		return why
	}
	err := fmt.Errorf("nothing was deleted, because the %s cannot be backed up first: %s", part, why) // without its own hint
	return ops.WithNext(err, "add --no-backup to delete it anyway")
}

func checkSaved(ctx context.Context, s ops.Stack, part backup.Part, task api.BackupTask) error {
	st, err := ops.Ask(ctx, s.API.Status)
	if err != nil {
		return err
	}
	isPart := func(m api.MissingPart) bool { return backup.PartKind(m.Kind).Named(m.Name) == part }
	if slices.ContainsFunc(st.Backups.Missing(), isPart) {
		return errors.New(task.Missing)
	}
	return nil
}

// SaveVolumeFirst is SaveFirst for a volume that belongs into backups.
func SaveVolumeFirst(ctx context.Context, s ops.Stack, name string) error {
	if strings.Contains(name, containers.ReplacedInfix) {
		return nil
	}
	return SaveFirst(ctx, s, backup.VolumePart.Named(name))
}
