package s3store

import (
	"context"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
)

// RetentionDays returns after how many days the bucket's rules remove a file of a backup, or 0 for never.
func (b Backups) RetentionDays(ctx context.Context) (days int, err error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return 0, err
	}
	rules, err := client.Expiries(ctx, b.Folder)
	for _, rule := range rules {
		below, inside := strings.CutPrefix(rule.Prefix, b.Folder+"/")
		applies := strings.HasPrefix(b.Folder, rule.Prefix) || inside && !strings.HasPrefix(below, api.BucketSnapshots)
		if applies && (days == 0 || rule.Days < days) {
			days = rule.Days
		}
	}
	return days, err
}

// KeepsVersions implements driver.Versioned.
func (b Backups) KeepsVersions(ctx context.Context) (bool, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return false, err
	}
	return client.KeepsVersions(ctx, b.Folder)
}

// Expires implements backup.Expiring.
func (b Backups) Expires(ctx context.Context, name string) (time.Time, error) {
	client, err := b.Connect(ctx)
	if err != nil {
		return time.Time{}, err
	}
	return client.Expires(ctx, backup.InfoObject(b.Folder, name))
}
