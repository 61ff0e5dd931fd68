package backups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/backoff"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

const (
	// closeTimeout is how long nodes get to close ports, in addition to the time that services may take to stop.
	closeTimeout = 2 * time.Minute
	// stopTimeout is how long a database may refuse to drop its clients. It covers a failover.
	stopTimeout = 45 * time.Second
	dropPause   = 250 * time.Millisecond
	// checkRate is no real limit, because writers wait for the check.
	checkRate = 1 << 40
)

// errOvertaken means that a user has cancelled or replaced a drop.
var errOvertaken = errors.New("the drop has ended")

func needsWork(d api.Drop) bool { return d.Running() || d.Reopening }

// dropStep takes the oldest drop to its end. It returns an error only if another attempt may help.
func (l *leader) dropStep(ctx context.Context) error {
	s, err := l.sources.look(ctx, l.Controller)
	if err != nil {
		return err
	}

	if d, found := lists.Find(s.backups.Drops, api.Drop.Running); found {
		return l.conduct(ctx, d)
	}
	if d, found := lists.Find(s.backups.Drops, needsWork); found {
		return l.reopen(ctx, s, d)
	}
	return nil
}

// conduct runs a drop, and records how it has ended. A new leader starts again, unless the copy is already checked.
func (l *leader) conduct(ctx context.Context, d api.Drop) error {
	var failure error
	if d.Step != api.DropDeleting {
		limited, stop := l.whileRunning(ctx, d)
		failure = l.secure(limited, &d)
		stop()
	}
	if failure == nil && d.Kind != api.DropStack {
		failure = l.deleteSaved(ctx, d)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	l.Log.Info("drop has ended", "subject", d.Title(), "backup", d.Backup, "error", failure)
	err := l.changeDrop(ctx, d, func(stored *api.Drop) {
		stored.Step = api.DropDone
		if failure != nil {
			fail(stored, failure)
		}
	})
	if errors.Is(err, errOvertaken) {
		return nil
	}
	return err
}

// secure stops the writers, saves the data, and checks the saved copy.
func (l *leader) secure(ctx context.Context, d *api.Drop) error {
	if err := l.awaitClosed(ctx, *d); err != nil {
		return fmt.Errorf("stop its clients: %w", err)
	}
	if err := l.stopWriters(ctx, *d); err != nil {
		return fmt.Errorf("stop its clients: %w", err)
	}

	if err := l.advance(ctx, *d, api.DropSaving); err != nil {
		return err
	}
	info, err := l.saveFor(ctx, *d)
	if err != nil {
		return fmt.Errorf("save its data: %w", err)
	}

	d.Backup = info.Name
	if err := l.advance(ctx, *d, api.DropChecking); err != nil {
		return err
	}
	if err := l.checkSaved(ctx, *d, info); err != nil {
		return fmt.Errorf("check the saved data: %w", err)
	}
	return nil
}

// deleteSaved passes the point after which a drop cannot be cancelled.
func (l *leader) deleteSaved(ctx context.Context, d api.Drop) error {
	if err := l.advance(ctx, d, api.DropDeleting); err != nil {
		return err
	}
	remove := l.sources.dropper(d.Kind).Delete
	if remove == nil {
		return fmt.Errorf("this controller cannot delete data of kind %q", d.Kind)
	}
	return remove(ctx, l.Controller, d)
}

func (all Sources) dropper(of api.DropKind) kind.Dropper {
	source, _ := lists.Find(all, func(source kind.BackupSource) bool { return source.Drops.Kind == of })
	return source.Drops
}

// awaitClosed waits until the nodes that respond have applied what a drop changes.
func (l *leader) awaitClosed(ctx context.Context, d api.Drop) error {
	s, err := l.Look(ctx)
	if err != nil {
		return err
	}
	limit := closeTimeout
	for _, service := range s.Deployment.Services {
		limit = max(limit, closeTimeout+time.Duration(service.StopGrace)*time.Second)
	}

	return l.insist(ctx, limit, func(s kind.State) error { return checkClosed(s, d) })
}

// checkClosed names a unit that may still write, or still lead clients to the data.
func checkClosed(s kind.State, d api.Drop) error {
	isWriter := func(unit string) bool {
		return d.Kind == api.DropStack && (units.IsFromCompose(unit) || units.IsRun(unit))
	}
	open := func(node, unit string) error {
		return fmt.Errorf("%s on %s has not stopped or changed yet", unit, node)
	}

	for _, a := range s.Pending() {
		if s.Live(a.Node) && (a.Unit == units.DatabaseProxyName || isWriter(a.Unit)) {
			return open(a.Node, a.Unit)
		}
	}

	for _, n := range s.Nodes {
		for name, u := range s.Units[n.Name] {
			isCurrent := func(a api.Assignment) bool { return a.Node == n.Name && a.Unit == name && s.Done(a) }
			outdated := name == units.DatabaseProxyName && !slices.ContainsFunc(s.Assignments, isCurrent)
			if (outdated || isWriter(name)) && u.Active != "inactive" && u.Active != "failed" {
				return open(n.Name, name)
			}
		}
	}
	return nil
}

// stopWriters ends the connections that have outlived their port. The second round finds those that were logging in.
func (l *leader) stopWriters(ctx context.Context, d api.Drop) error {
	closed := api.StackFacts{Closed: []api.DropSubject{d.DropSubject}}
	round := func(s kind.State) (err error) {
		for _, source := range l.sources {
			if source.Drops.Stop != nil {
				err = errors.Join(err, source.Drops.Stop(ctx, l.Controller, s, closed))
			}
		}
		return err
	}

	if err := l.insist(ctx, stopTimeout, round); err != nil {
		return err
	}
	if err := backoff.Sleep(ctx, pause); err != nil {
		return err
	}
	return l.insist(ctx, stopTimeout, round)
}

// insist repeats an attempt with the latest state until it succeeds. After the limit, it returns the last error.
func (l *leader) insist(ctx context.Context, limit time.Duration, attempt func(kind.State) error) error {
	for begun := time.Now(); ; {
		s, err := l.Look(ctx)
		if err == nil {
			err = attempt(s)
		}
		if err == nil || time.Since(begun) > limit || backoff.Sleep(ctx, dropPause) != nil {
			return err
		}
	}
}

// saveFor saves the data of a drop. The description is empty if there is none.
func (l *leader) saveFor(ctx context.Context, d api.Drop) (backup.Info, error) {
	s, err := l.Look(ctx)
	if err != nil {
		return backup.Info{}, err
	}
	place := l.Backups(s.Deployment)
	if place == nil {
		return backup.Info{}, backup.ErrNoPlace
	}

	steps := l.sources.dropper(d.Kind)
	if steps.Empty != nil {
		if empty, err := steps.Empty(ctx, s, d.Name); err != nil || empty {
			return backup.Info{}, err
		}
	}
	if steps.Archive != nil {
		return steps.Archive(ctx, l.Controller, d.Name)
	}

	last, err := l.awaitBackup(ctx, d.Full)
	if err != nil || last == "" {
		return backup.Info{}, err
	}
	return place.Find(ctx, last)
}

// awaitBackup requests a backup, and returns its name when it has ended. That is "" if the stack has no data.
func (l *leader) awaitBackup(ctx context.Context, full bool) (name string, err error) {
	var asked api.BackupTask
	if err := Note(ctx, l.Store, func(b *api.BackupStatus) { asked = request(b, l.Now(), full) }); err != nil {
		return "", err
	}

	for range backoff.Ticks(ctx, dropPause) {
		s, err := l.sources.look(ctx, l.Controller)
		task := s.backups.Backup // a later one has the same data
		switch {
		case err != nil, task == nil, task.Running(), task.Begun.Before(asked.Begun):
		case task.Problem != "":
			return "", errors.New(task.Problem)
		case s.backups.Last == nil || s.backups.Last.Name != task.Backup:
			return "", nil
		default:
			return task.Backup, nil
		}
	}
	return "", context.Cause(ctx)
}

// checkSaved reads all that a restore of a drop's data needs.
func (l *leader) checkSaved(ctx context.Context, d api.Drop, info backup.Info) error {
	isDropped := func(p backup.Part) bool {
		return d.Kind == api.DropStack || p == backup.PartKind(d.Kind).Named(d.Name)
	}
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
	scrub, err := l.scrub(ctx, l.Backups(s.Deployment))
	if err != nil {
		return err
	}
	scrub.Rate = checkRate
	scrub.Pause = pause
	return scrub.Only(ctx, info, lists.Filter(info.Parts(), isDropped))
}

// reopen lets the databases take writes again after a failed drop.
func (l *leader) reopen(ctx context.Context, s state, d api.Drop) (err error) {
	for _, source := range l.sources {
		if source.Drops.Resume != nil {
			err = errors.Join(err, source.Drops.Resume(ctx, l.Controller, s.State))
		}
	}
	if err != nil { // a node may be away for days
		if !l.reopenFails {
			l.Log.Warn("cannot let all clients write again, retrying", "error", err)
		}
		l.reopenFails = true
		return nil
	}
	l.reopenFails = false

	return Note(ctx, l.Store, func(b *api.BackupStatus) {
		if at := indexOf(b.Drops, d); at >= 0 {
			b.Drops[at].Reopening = false
		}
	})
}

// whileRunning returns a context that ends when a user cancels or replaces a drop.
func (l *leader) whileRunning(ctx context.Context, d api.Drop) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	go func() {
		for backoff.Sleep(ctx, pause) == nil {
			s, err := l.sources.look(ctx, l.Controller)
			if at := indexOf(s.backups.Drops, d); err == nil && (at < 0 || !s.backups.Drops[at].Running()) {
				cancel()
			}
		}
	}()
	return ctx, cancel
}

func (l *leader) advance(ctx context.Context, d api.Drop, to api.DropStep) error {
	return l.changeDrop(ctx, d, func(stored *api.Drop) {
		stored.Step = to
		stored.Backup = cmp.Or(d.Backup, stored.Backup)
	})
}

// changeDrop changes the stored form of a drop. It returns errOvertaken if that has ended.
func (l *leader) changeDrop(ctx context.Context, d api.Drop, change func(stored *api.Drop)) error {
	return kind.Backups.Update(ctx, l.Store, func(b *api.BackupStatus) error {
		at := indexOf(b.Drops, d)
		if at < 0 || !b.Drops[at].Running() {
			return errOvertaken
		}
		change(&b.Drops[at])
		return nil
	})
}

func indexOf(all []api.Drop, d api.Drop) int {
	return slices.IndexFunc(all, func(other api.Drop) bool { return about(d)(other) && other.Begun.Equal(d.Begun) })
}
