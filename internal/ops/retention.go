package ops

import (
	"context"
	"errors"
	"fmt"
	"math"

	"devctl/api"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/stacks"
)

// ErrRetentionUnknown means that this machine cannot read the lifecycle rules of the bucket for backups.
var ErrRetentionUnknown = errors.New("cannot check how long the bucket keeps backups")

// minRetentionDays leaves time for PostgreSQL's daily base backups, and for renewing the last copy of a failing part.
const minRetentionDays = 3

// neededDays returns how long a bucket must keep the backups of a spec.
func neededDays(spec *stacks.Spec) (needed, margin int) {
	d := spec.Deployment(api.ServiceImages{}, nil)
	// A full copy must outlast the wait for the next backup, and a day in which that one fails.
	margin = int(math.Ceil(d.Backups.Every().Hours()/24)) + 1
	return max(minRetentionDays, volumebackups.FullEveryDays(d)+margin), margin
}

// RetentionDays returns how long a new bucket keeps backups: four weeks, unless the spec needs more.
func RetentionDays(spec *stacks.Spec) int {
	needed, _ := neededDays(spec)
	return max(28, needed)
}

// CheckRetention returns for how many days the stack's bucket keeps backups, or 0 if it has no limit or there is no
// bucket. It returns an error if that is too short for the spec.
func (c Catalog) CheckRetention(ctx context.Context) (days int, err error) {
	if c.Spec.BackupFolder() == "" {
		return 0, nil
	}
	region, _ := c.Spec.Bucket()
	kept, _, err := c.Cloud.Folder(ctx, region, c.Spec.BackupFolder())
	if err == nil {
		days, err = ask(ctx, kept.RetentionDays)
	}
	if err != nil {
		return 0, fmt.Errorf("%w: %w", ErrRetentionUnknown, err)
	}
	needed, margin := neededDays(c.Spec)
	if days == 0 || days >= needed {
		return days, nil
	}
	fix := fmt.Sprintf("let it keep them for at least %d days", needed)
	if days >= minRetentionDays && days > margin {
		fix += fmt.Sprintf(", or set %s.fullEveryDays to %d or less", volumebackups.Setting, days-margin)
	}
	return days, fmt.Errorf("a rule of bucket %s removes backups after %s, which is too early for the spec's full copies: %s",
		c.Spec.Backups.Bucket, Count(days, "day", "days"), fix)
}
