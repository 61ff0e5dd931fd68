package backups

import (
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
)

var (
	// errOvertaken means that a drop has ended, or that another one has taken its place.
	errOvertaken = errors.New("the drop has ended")
	errAbandoned = errors.New("its command or its controller has stopped")
	errLate      = fmt.Errorf("it took longer than %.0f hours", api.DropTimeout.Hours())
)

// undoPause is the time between two attempts to bring half-replaced data back.
const undoPause = 10 * time.Second

// step is one part of a drop.
type step struct {
	name  api.DropStep
	doing string // for its errors
	do    func(*conductor, context.Context) error
}

var (
	preparing = step{api.DropPreparing, "prepare the new node", (*conductor).prepare}
	closing   = step{api.DropClosing, "stop its clients", (*conductor).stop}
	saving    = step{api.DropSaving, "save its data", (*conductor).save}
	checking  = step{api.DropChecking, "check the saved data", (*conductor).check}
	copying   = step{api.DropCopying, "copy its files", (*conductor).copy}

	// A new leader continues with these. It repeats all others from the first one.
	deleting  = step{api.DropDeleting, "delete its data", (*conductor).delete}
	restoring = step{api.DropRestoring, "write its data", (*conductor).awaitHolder}
	switching = step{api.DropSwitching, "give it its new node", (*conductor).switchNode}
)

// stepsOf returns the steps of a drop, in their order.
func stepsOf(d api.Drop) []step {
	switch does := d.Does(); {
	case d.Step == api.DropDeleting, does == api.ActivityDeletion && d.NoBackup:
		return []step{deleting}
	case d.Step == api.DropRestoring:
		return []step{restoring}
	case d.Step == api.DropSwitching:
		return []step{switching}

	case does == api.ActivityMove:
		return []step{preparing, closing, copying, switching}
	case does == api.ActivitySave, d.Kind == api.DropStack:
		return []step{closing, saving, checking}
	case does == api.ActivityDeletion:
		return []step{closing, saving, checking, deleting}
	case d.NoBackup:
		return []step{closing, restoring}
	}
	return []step{closing, saving, checking, restoring}
}

// conductor does the steps of one drop.
type conductor struct {
	*leader
	drop  api.Drop
	kinds kind.Dropper
	saved backup.Info
}

// conduct does the steps of a drop, and records how it has ended.
func (l *leader) conduct(ctx context.Context, d api.Drop) error {
	c := &conductor{leader: l, drop: d, kinds: l.sources.dropper(d.Kind)}
	var failure error
	for _, next := range stepsOf(d) {
		if err := c.advance(ctx, next.name); err != nil {
			return err
		}
		if err := next.do(c, ctx); err != nil {
			failure = fmt.Errorf("%s: %w", next.doing, err)
			break
		}
	}

	// Half of a switch must not stay, so the next attempt continues it.
	if ctx.Err() != nil || errors.Is(failure, errOvertaken) || failure != nil && c.drop.Step == api.DropSwitching {
		return errors.Join(failure, context.Cause(ctx))
	}

	l.Log.Info("drop has ended", "subject", d.Title(), "backup", c.drop.Backup, "error", failure)
	return changeDrop(ctx, l.Store, d, func(stored *api.Drop) { end(stored, failure) })
}

// advance records the next step, and what the last one has found. It fails if the drop has been cancelled.
func (c *conductor) advance(ctx context.Context, to api.DropStep) error {
	c.drop.Step = to
	return changeDrop(ctx, c.Store, c.drop, func(stored *api.Drop) {
		stored.Step = to
		stored.Backup = c.drop.Backup
		stored.Group = c.drop.Group
	})
}

// end ends the steps of a drop. After a failure, half-replaced data stays closed until it is back.
func end(d *api.Drop, failure error) {
	if failure == nil {
		d.Step = api.DropDone
		d.Problem = ""
		d.Partial = false
		d.Reopening = d.Restore
		return
	}

	d.FailedAt = d.Step
	d.Problem = failure.Error()
	switch {
	case d.Partial && d.NoBackup:
		d.Step = api.DropInterrupted
	case d.Partial:
		d.Step = api.DropUndoing
	default:
		open(d)
	}
}

// open ends a drop that has failed, which opens its ports and starts its services again.
func open(d *api.Drop) {
	d.Step = api.DropFailed
	d.Partial = false
	d.Reopening = true
}

// endOverdue ends the drops whose deadlines have passed. It reports whether there were any.
func endOverdue(b *api.BackupStatus, now time.Time) (found bool) {
	for i, d := range b.Drops {
		switch {
		case !isUnderWay(d) || !d.Cancellable():
			continue
		case !d.Expires.IsZero() && now.After(d.Expires):
			end(&b.Drops[i], errAbandoned)
		case d.Step != api.DropRestoring && now.Sub(d.Begun) > api.DropTimeout:
			end(&b.Drops[i], errLate)
		default:
			continue
		}
		found = true
	}
	return found
}

func (c *conductor) prepare(ctx context.Context) error {
	group := *c.drop.Group
	if group.Claimed {
		return nil
	}

	err := c.kinds.Moves.Prepare(ctx, c.Controller, group)
	group.Claimed = err == nil
	c.drop.Group = &group
	return err
}

func (c *conductor) stop(ctx context.Context) error { return c.close(ctx, c.drop) }

func (c *conductor) save(ctx context.Context) (err error) {
	c.saved, err = c.saveFor(ctx, c.drop)
	c.drop.Backup = c.saved.Name
	return err
}

func (c *conductor) check(ctx context.Context) error { return c.checkSaved(ctx, c.drop, c.saved) }

func (c *conductor) copy(ctx context.Context) error {
	return c.kinds.Moves.Copy(ctx, c.Controller, *c.drop.Group)
}

func (c *conductor) switchNode(ctx context.Context) error {
	return c.kinds.Moves.Switch(ctx, c.Leader, *c.drop.Group)
}

// delete outlasts an election of etcd, because half of a deletion cannot be undone.
func (c *conductor) delete(ctx context.Context) error {
	if c.kinds.Delete == nil {
		return fmt.Errorf("this controller cannot delete data of kind %q", c.drop.Kind)
	}
	return insist(ctx, c.Controller, stopTimeout, func(kind.State) error {
		err := c.kinds.Delete(ctx, c.Leader, c.drop)
		if errors.As(err, new(*api.Error)) {
			return Final(err)
		}
		return err
	})
}

// awaitHolder holds the drop's place while a request writes the data. That request ends the drop, or its expiry does.
func (c *conductor) awaitHolder(ctx context.Context) error {
	<-ctx.Done()
	return errOvertaken
}

// undo brings half-replaced data back from the backup that the drop has taken.
func (l *leader) undo(ctx context.Context, d api.Drop) error {
	failure := l.close(ctx, d) // this also lets the holder's last commands arrive
	if failure == nil {
		failure = l.sources.dropper(d.Kind).Undo(ctx, l.Controller, d)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}

	err := Note(ctx, l.Store, func(b *api.BackupStatus) {
		switch at := indexOf(b.Drops, d); {
		case at < 0 || !b.Drops[at].Partial:
		case failure == nil:
			open(&b.Drops[at])
		default:
			b.Drops[at].Step = api.DropInterrupted
		}
	})
	if failure == nil {
		return err
	}
	l.Log.Warn("cannot bring half-replaced data back, retrying", "subject", d.Title(), "error", failure)
	return errors.Join(err, backoff.Sleep(ctx, undoPause))
}

func (all Sources) dropper(of api.DropKind) kind.Dropper {
	source, _ := lists.Find(all, func(source kind.BackupSource) bool { return source.Drops.Kind == of })
	return source.Drops
}

// isUnderWay reports whether a drop has neither ended nor failed.
func isUnderWay(d api.Drop) bool {
	return d.Running() && d.Step != api.DropUndoing && d.Step != api.DropInterrupted
}

// changeDrop changes the stored form of a drop. It returns errOvertaken unless that is under way.
func changeDrop(ctx context.Context, store kind.Store, d api.Drop, change func(stored *api.Drop)) error {
	return kind.Backups.Update(ctx, store, func(b *api.BackupStatus) error {
		at := indexOf(b.Drops, d)
		if at < 0 || !isUnderWay(b.Drops[at]) {
			return errOvertaken
		}
		change(&b.Drops[at])
		return nil
	})
}

// lookUp returns the stored form of a drop, or errOvertaken.
func lookUp(ctx context.Context, c kind.Controller, d api.Drop) (api.Drop, error) {
	s, err := c.Look(ctx)
	if err != nil {
		return d, err
	}
	all := kind.Backups.In(s.Values).Drops
	if at := indexOf(all, d); at >= 0 {
		return all[at], nil
	}
	return d, errOvertaken
}

func indexOf(all []api.Drop, d api.Drop) int {
	return slices.IndexFunc(all, func(other api.Drop) bool { return about(d)(other) && other.Begun.Equal(d.Begun) })
}
