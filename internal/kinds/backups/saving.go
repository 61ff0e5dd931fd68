package backups

import (
	"context"
	"errors"
	"slices"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// checkRate is not a real limit, because writers wait for the check.
const checkRate = 1 << 40

// takesWholeBackup reports whether a drop may save its data in an ordinary backup of the stack.
func takesWholeBackup(d api.Drop) bool {
	return !d.Replaced && !d.NoBackup && d.Does() == api.ActivityDeletion
}

// saveFor saves the data of a drop. The description is empty if there is none.
func (l *leader) saveFor(ctx context.Context, d api.Drop) (backup.Info, error) {
	s, err := l.Look(ctx)
	if err != nil {
		return backup.Info{}, err
	}
	steps := l.sources.dropper(d.Kind)
	if steps.Empty != nil {
		if empty, err := steps.Empty(ctx, l.Controller, s, d); err != nil || empty {
			return backup.Info{}, err
		}
	}

	place := l.Backups(s.Deployment)
	switch {
	case place == nil:
		return backup.Info{}, backup.ErrNoPlace
	case steps.Archive != nil:
		return steps.Archive(ctx, l.Controller, d.Name)
	case d.Replaced:
		return l.saveReplaced(ctx, place, d)
	}

	last, err := l.takeBackup(ctx, d.Full)
	if err != nil || last == "" {
		return backup.Info{}, err
	}
	return place.Find(ctx, last)
}

// saveReplaced takes a backup with only the data of a drop. It leaves the schedule and the latest backup alone.
func (l *leader) saveReplaced(ctx context.Context, place backup.Place, d api.Drop) (backup.Info, error) {
	draft, err := backup.NewDraft(place, backup.Name(l.Now()))
	if err != nil {
		return backup.Info{}, err
	}
	draft.Replaced = true

	info, err := l.sources.saveWith(ctx, l.Controller, draft, func(source kind.BackupSource) error {
		if source.Drops.Kind != d.Kind {
			return nil
		}
		return source.Drops.SaveOnly(ctx, l.Controller, draft, d)
	})
	if errors.Is(err, ErrEmpty) {
		return backup.Info{}, nil
	}
	return info, err
}

// takeBackup takes one in place of the backups' own job, and returns its name. That is "" if the stack has no data.
func (l *leader) takeBackup(ctx context.Context, full bool) (name string, err error) {
	if err := Note(ctx, l.Store, func(b *api.BackupStatus) { request(b, l.Now(), full) }); err != nil {
		return "", err
	}

	for tried := false; ; tried = true {
		s, err := l.sources.look(ctx, l.Controller)
		if err != nil {
			return "", err
		}
		switch task := s.backups.Backup; { // a later one has the same data
		case task.Running():
		case task.Problem != "":
			return "", errors.New(task.Problem)
		case s.backups.Last == nil || s.backups.Last.Name != task.Backup:
			return "", nil
		default:
			return task.Backup, nil
		}

		if tried && backoff.Sleep(ctx, pause) != nil {
			return "", context.Cause(ctx)
		}
		if err := l.attempt(ctx, s, l.Now()); err != nil {
			return "", err
		}
	}
}

// checkSaved reads all that a restore of a drop's data needs.
func (l *leader) checkSaved(ctx context.Context, d api.Drop, info backup.Info) error {
	isDropped := func(p backup.Part) bool { return d.Covers(p.Subject()) }
	switch {
	case slices.ContainsFunc(info.MissingParts(), isDropped):
		return errors.New(info.Lacks())
	case slices.ContainsFunc(info.UncheckedParts(), isDropped):
		return errors.New(info.Unchecked())
	}

	s, err := l.Look(ctx)
	if err != nil {
		return err
	}
	if err := checkResponding(s, d); err != nil { // also since the backup has started
		return err
	}

	scrub, err := l.scrub(ctx, l.Backups(s.Deployment))
	if err != nil {
		return err
	}
	scrub.Rate = checkRate
	scrub.Pause = pause
	return scrub.Only(ctx, info, lists.Filter(info.Parts(), isDropped))
}
