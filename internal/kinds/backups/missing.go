package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup"
)

// renewAfter is the age at which the last copy of a missing part is stored again in a bucket.
const renewAfter = 48 * time.Hour

func partOf(m api.MissingPart) backup.Part { return backup.PartKind(m.Kind).Named(m.Name) }

// track returns the parts that a backup lacks, with their last copies. known are those that the attempt before it
// lacked, and last is the backup before it.
func track(info, last backup.Info, known []api.MissingPart, away map[backup.Part]bool) (out []api.MissingPart) {
	// The full copy that a volume needs may expire tomorrow. A backup is only renewed once, so its parts go together.
	urgent := slices.ContainsFunc(last.Volumes, func(v backup.Volume) bool {
		return len(v.Needs) > 0 && slices.Contains(info.MissingParts(), backup.VolumePart.Named(v.Name))
	})
	for _, p := range info.MissingParts() {
		m := api.MissingPart{Kind: string(p.Kind), Name: p.Name}
		if at := slices.IndexFunc(known, func(k api.MissingPart) bool { return partOf(k) == p }); at >= 0 {
			m = known[at]
		}
		if m.LastCopy == "" && last.HasData(p) {
			m.LastCopy, m.Stored = last.Name, last.Time
			if urgent {
				m.Stored = last.Time.Add(-renewAfter)
			}
		}
		m.Away = away[p]
		out = append(out, m)
	}
	return out
}

// renew stores old last copies again, because a bucket's rule would delete them. It updates the parts.
func renew(ctx context.Context, place backup.Place, missing []api.MissingPart, now time.Time) error {
	due := map[string][]backup.Part{} // by backup
	for _, m := range missing {
		if m.LastCopy != "" && !partOf(m).Kind.Continuous() && past(now, m.Stored, renewAfter) {
			due[m.LastCopy] = append(due[m.LastCopy], partOf(m))
		}
	}
	var errs []error
	for name, parts := range due {
		renewed, err := backup.Renew(ctx, place, name, parts)
		if err != nil {
			errs = append(errs, fmt.Errorf("cannot preserve backup %s: %w", name, err))
			continue
		}
		for i, m := range missing {
			if m.LastCopy == name && renewed.HasData(partOf(m)) {
				missing[i].LastCopy, missing[i].Stored = renewed.Name, now
			}
		}
	}
	return errors.Join(errs...)
}
