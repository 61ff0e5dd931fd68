package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// leader takes backups while its controller leads.
type leader struct {
	kind.Leader
	sources  Sources
	attempts Attempts
}

// step does what is due now. It returns an error only if it cannot read or write etcd.
func (l *leader) step(ctx context.Context) error {
	s, err := l.sources.look(ctx, l.Controller) // the requested work may already be done
	if err != nil {
		return err
	}
	switch now := l.Now(); s.next(now) {
	case startSchedule:
		return Note(ctx, l.Store, func(b *api.BackupStatus) { b.Checked = now })
	case scheduleBackup:
		return Note(ctx, l.Store, func(b *api.BackupStatus) { schedule(b, now) })
	case scheduleEarly:
		return l.scheduleEarly(ctx, s, now)
	case takeBackup:
		return l.attempt(ctx, s, now)
	}
	return nil
}

// outcome is how an attempt has ended.
type outcome struct {
	name    string
	place   string
	begun   time.Time
	info    backup.Info
	missing []api.MissingPart
	err     error
}

// attempt works on the current task, and records the outcome.
func (l *leader) attempt(ctx context.Context, s state, now time.Time) error {
	if err := l.rememberLast(ctx, s); err != nil {
		return err
	}
	o := outcome{name: s.backups.Backup.Backup, place: s.Deployment.Backups.Place(), begun: now}
	o.info, o.err = l.backUp(ctx, s, o.name)
	if ctx.Err() != nil {
		return context.Cause(ctx) // it begins again, unless it was cancelled
	}
	if o.err == nil {
		l.Log.Info("backup has ended", "name", o.name, "bytes", o.info.Size(), "missing", len(o.info.Missing))
	}
	if len(o.info.Missing) > 0 {
		o.missing = l.keepLastCopies(ctx, s, o.info)
	}
	return Note(ctx, l.Store, func(b *api.BackupStatus) { l.conclude(b, o) })
}

// backUp takes a backup. If there is no data, it takes none and returns an empty description.
func (l *leader) backUp(ctx context.Context, s state, name string) (backup.Info, error) {
	place := l.Backups(s.Deployment)
	if place == nil {
		return backup.Info{}, Final(backup.ErrNoPlace)
	}
	if info, err := place.Find(ctx, name); err == nil {
		return info, nil // complete, but the last leader could not record it
	}
	d, err := backup.NewDraft(place, name)
	if err != nil {
		return backup.Info{}, Final(err)
	}
	if last := s.backups.Last; last != nil {
		d.Last = last.Name
		if night := s.night(d.Time); last.Time.Before(night.Start) {
			d.NextNight = night.Next
		}
	}
	d.Unused = slices.ContainsFunc(s.backups.Drops, func(drop api.Drop) bool { return drop.Unused && drop.Closes() })
	d.First = name == s.backups.First
	d.Since = s.backups.FullFrom(l.Now())
	d.Damaged = func(why error) { l.noteUnusable(ctx, d.Last, why) }
	d.Step = func(what string) { l.noteProgress(ctx, name, func(t *api.BackupTask) { t.Step = what }) }
	d.Progress = func(keys, total int64) {
		l.noteProgress(ctx, name, func(t *api.BackupTask) { t.Keys, t.Of = keys, total })
	}

	info, err := l.sources.save(ctx, l.Controller, d)
	if errors.Is(err, ErrEmpty) {
		return backup.Info{}, nil
	}
	return info, err
}

func (l *leader) noteProgress(ctx context.Context, name string, change func(*api.BackupTask)) {
	err := Note(ctx, l.Store, func(b *api.BackupStatus) {
		if b.Backup != nil && b.Backup.Backup == name {
			change(b.Backup)
		}
	})
	if err != nil {
		l.Log.Warn("cannot save the progress of a backup", "error", err)
	}
}

// keepLastCopies returns the parts that a backup lacks, and renews their last copies in a bucket. before is the state at
// the start of the backup.
func (l *leader) keepLastCopies(ctx context.Context, before state, info backup.Info) []api.MissingPart {
	away := before.away()
	if after, err := l.sources.look(ctx, l.Controller); err == nil {
		maps.Copy(away, after.away())
	}
	place := l.Backups(before.Deployment)
	var last backup.Info
	var err error
	if before.backups.Last != nil {
		last, err = place.Find(ctx, before.backups.Last.Name)
	}
	missing := track(info, last, before.backups.Missing(), away)
	for i := range missing {
		if err != nil && missing[i].LastCopy == "" { // the next attempt no longer knows this backup
			missing[i].LastCopy = before.backups.Last.Name
		}
	}
	if before.Deployment.Backups.Folder != "" { // the rule of a local store keeps them
		err = errors.Join(err, renew(ctx, place, missing, l.Now()))
	}
	if err != nil {
		l.Log.Warn("cannot find or renew the last copies of missing parts", "error", err)
	}
	return missing
}

// conclude records an outcome. A task that has replaced the attempt's own still has to run.
func (l *leader) conclude(b *api.BackupStatus, o outcome) {
	info := o.info
	if len(o.missing) > 0 {
		b.Gap = &api.BackupGap{Parts: o.missing}
	} else if o.err == nil {
		b.Gap = nil
	}
	if o.err == nil {
		b.Checked, b.BackupProblem, b.LacksCluster = o.begun, info.Lacks(), info.LacksCluster()
	}
	if o.err == nil && !info.Empty() {
		b.Last = info.Summary()
		b.Last.Place = o.place
		b.NextVerify = cmp.Or(b.NextVerify, o.begun.Add(firstVerifyAfter))
	}
	if o.err == nil && len(info.Missing) == 0 && o.name >= backup.Name(b.FullFrom(l.Now())) {
		b.Damage = ""
	}

	task := b.Backup
	if !task.Running() || task.Backup != o.name {
		return
	}
	task.Step = ""
	l.attempts.Conclude(task, o.err, l.Now())
	switch {
	case o.err == nil:
		info.ReportTo(task)
	case !task.Running():
		b.BackupProblem = fmt.Sprintf("backup %s failed: %s", o.name, o.err)
	}
}
