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

// errAbandoned ends the drop of a restore whose controller has failed.
var errAbandoned = errors.New("the restore was interrupted")

// needsLeader returns a test for the drops whose next step is the leader's.
func needsLeader(now time.Time) func(api.Drop) bool {
	return func(d api.Drop) bool { return d.Running() && (d.Step != api.DropRestoring || now.After(d.Expires)) }
}

func isReopening(d api.Drop) bool { return d.Reopening }

// dropStep takes the oldest drop to its end. It returns an error only if another attempt may help.
func (l *leader) dropStep(ctx context.Context) error {
	s, err := l.sources.look(ctx, l.Controller)
	if err != nil {
		return err
	}

	if d, found := lists.Find(s.backups.Drops, needsLeader(l.Now())); found {
		return l.conduct(ctx, d)
	}
	return nil
}

// conduct runs a drop, and records how it has ended. A new leader starts again, unless the copy is already checked.
func (l *leader) conduct(ctx context.Context, d api.Drop) error {
	var failure error
	switch d.Step {
	case api.DropRestoring:
		failure = errAbandoned
	case api.DropDeleting:
	default:
		limited, stop := l.whileRunning(ctx, d)
		failure = l.secure(limited, &d)
		stop()
	}
	if failure == nil && d.Kind != api.DropStack && !d.Restore {
		failure = l.deleteSaved(ctx, d)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	l.Log.Info("drop has ended", "subject", d.Title(), "backup", d.Backup, "error", failure)
	err := changeDrop(ctx, l.Store, d, func(stored *api.Drop) {
		switch {
		case failure != nil:
			fail(stored, failure)
		case d.Restore:
			stored.Step = api.DropRestoring
		default:
			stored.Step = api.DropDone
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
	return remove(ctx, l.Leader, d)
}

func (all Sources) dropper(of api.DropKind) kind.Dropper {
	source, _ := lists.Find(all, func(source kind.BackupSource) bool { return source.Drops.Kind == of })
	return source.Drops
}

// awaitClosed waits until the nodes have applied what a drop changes.
func (l *leader) awaitClosed(ctx context.Context, d api.Drop) error {
	if d.Kind == api.DropVolume { // no service mounts it
		return nil
	}

	s, err := l.Look(ctx)
	if err != nil {
		return err
	}
	limit := closeTimeout
	for _, service := range s.Deployment.Services {
		limit = max(limit, closeTimeout+time.Duration(service.StopGrace)*time.Second)
	}

	return insist(ctx, l.Controller, limit, func(s kind.State) error {
		if err := checkResponding(s, d); err != nil {
			return Final(err)
		}
		return checkClosed(s, d)
	})
}

// checkResponding refuses a deletion while a node with services or a proxy is silent, because these may still run.
// A restore must also repair a stack that has lost a node. It relies on the server, which refuses all clients.
func checkResponding(s kind.State, d api.Drop) error {
	if d.Restore || d.Kind == api.DropVolume {
		return nil
	}

	for _, n := range s.Target().Nodes {
		isProxy := func(a api.Assignment) bool { return a.Node == n.Name && a.Unit == units.DatabaseProxyName }
		runsServices := n.Has(api.RoleWorker) || kind.HasNode(s.Deployment.VolumeNodes(), n.Name)
		if !s.Live(n.Name) && (runsServices || slices.ContainsFunc(s.Assignments, isProxy)) {
			return fmt.Errorf("%s does not respond, and may still take writes: repair or remove it, "+
				"or run `devctl backup create` to save what there is now", n.Name)
		}
	}
	return nil
}

// checkClosed names a unit of a live node that may still write, or still lead clients to the data.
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

	if err := insist(ctx, l.Controller, stopTimeout, round); err != nil {
		return err
	}
	if err := backoff.Sleep(ctx, pause); err != nil {
		return err
	}
	return insist(ctx, l.Controller, stopTimeout, round)
}

// insist repeats an attempt with the latest state until it succeeds, or its error is Final. After
// the limit, it returns the last error.
func insist(ctx context.Context, c kind.Controller, limit time.Duration, attempt func(kind.State) error) error {
	for begun := time.Now(); ; {
		s, err := c.Look(ctx)
		if err == nil {
			err = attempt(s)
		}
		if err == nil || errors.As(err, new(final)) || time.Since(begun) > limit || backoff.Sleep(ctx, dropPause) != nil {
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

	last, err := l.awaitBackup(ctx, d.Full)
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
		return source.Drops.SaveOnly(ctx, l.Controller, draft, d.Name)
	})
	if errors.Is(err, ErrEmpty) {
		return backup.Info{}, nil
	}
	return info, err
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

// reopenStep lets the databases take writes again after a failed drop or a restore.
func (l *leader) reopenStep(ctx context.Context) error {
	s, err := l.sources.look(ctx, l.Controller)
	if err != nil {
		return err
	}

	var opened []api.Drop
	var failures error
	for _, d := range lists.Filter(s.backups.Drops, isReopening) {
		if err := l.reopen(ctx, s.State, d); err != nil {
			failures = errors.Join(failures, err)
			continue
		}
		opened = append(opened, d)
	}

	if failures != nil {
		l.Log.Warn("cannot let all clients write again, retrying", "error", failures)
	}
	if len(opened) == 0 {
		return nil
	}

	return Note(ctx, l.Store, func(b *api.BackupStatus) {
		for _, d := range opened {
			if at := indexOf(b.Drops, d); at >= 0 {
				b.Drops[at].Reopening = false
			}
		}
	})
}

// reopen opens the data of a drop, except what another drop keeps closed.
func (l *leader) reopen(ctx context.Context, s kind.State, d api.Drop) (err error) {
	was := api.StackFacts{Closed: []api.DropSubject{d.DropSubject}}
	now := s.Stored()
	opens := func(subject api.DropSubject) bool { return was.IsClosed(subject) && !now.IsClosed(subject) }

	for _, source := range l.sources {
		if source.Drops.Resume != nil {
			err = errors.Join(err, source.Drops.Resume(ctx, l.Controller, s, opens))
		}
	}
	return err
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
	return changeDrop(ctx, l.Store, d, func(stored *api.Drop) {
		stored.Step = to
		stored.Backup = cmp.Or(d.Backup, stored.Backup)
	})
}

// changeDrop changes the stored form of a drop. It returns errOvertaken if that has ended.
func changeDrop(ctx context.Context, store kind.Store, d api.Drop, change func(stored *api.Drop)) error {
	return kind.Backups.Update(ctx, store, func(b *api.BackupStatus) error {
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
