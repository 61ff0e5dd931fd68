package backups

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/base/backoff"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

const (
	// closeTimeout is how long nodes get to close ports, in addition to the time that services may take to stop.
	closeTimeout = 2 * time.Minute
	// stopTimeout is how long a database may refuse to drop its clients. It covers a failover.
	stopTimeout = 45 * time.Second
	dropPause   = 250 * time.Millisecond
)

// close waits until the nodes have applied what a drop changes, and then ends the connections that have outlived their port.
// The second round finds those that were logging in.
func (l *leader) close(ctx context.Context, d api.Drop) error {
	if err := l.awaitClosed(ctx, d); err != nil {
		return err
	}

	round := func(s kind.State) error { return l.stopWriters(ctx, s, d) }
	if err := insist(ctx, l.Controller, stopTimeout, round); err != nil {
		return err
	}
	if err := backoff.Sleep(ctx, pause); err != nil {
		return err
	}
	return insist(ctx, l.Controller, stopTimeout, round)
}

func (l *leader) awaitClosed(ctx context.Context, d api.Drop) error {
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
				"or run `devctl backup create` to save the present data", n.Name)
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

	if d.Kind == api.DropVolume {
		for _, a := range s.Assignments {
			if mayWrite(s, a) && slices.ContainsFunc(d.Subjects(), func(v api.DropSubject) bool { return a.Instance.Mounts(v.Name) }) {
				return open(a.Node, a.Service)
			}
		}
		return nil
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

// mayWrite reports whether the container of an assignment may run. The planner only removes one with a volume when it has stopped.
func mayWrite(s kind.State, a api.Assignment) bool {
	u := s.Units[a.Node][a.Unit]
	hasEnded := u.Hash == a.Hash && (u.Active == "inactive" || u.Active == "failed" || a.Once() && u.Ready())
	return !hasEnded || !a.Once() && !units.IsHalted(a.Text)
}

func (l *leader) stopWriters(ctx context.Context, s kind.State, d api.Drop) error {
	err := l.Confirm(ctx) // another leader may have opened the data
	if err != nil {
		return err
	}

	for _, source := range l.sources {
		if source.Drops.Stop != nil {
			err = errors.Join(err, source.Drops.Stop(ctx, l.Controller, s, d.Covers))
		}
	}
	return err
}

// reopen does what is left after the end of a drop. It waits until the data is open, except what another drop keeps closed.
func (l *leader) reopen(ctx context.Context, d api.Drop) error {
	err := insist(ctx, l.Controller, stopTimeout, func(s kind.State) (err error) {
		stored := s.Stored()
		opens := func(subject api.DropSubject) bool { return d.Covers(subject) && !stored.IsClosed(subject) }
		for _, source := range l.sources {
			if source.Drops.Resume != nil {
				err = errors.Join(err, source.Drops.Resume(ctx, l.Controller, s, opens))
			}
		}
		return err
	})

	if node := leftBy(d); node != "" {
		err = errors.Join(err, l.sources.dropper(d.Kind).Moves.Discard(ctx, l.Controller, node, d.Group.Names))
	}
	if err != nil {
		return fmt.Errorf("clean up after %s: %w", d.Operation(), err)
	}

	return Note(ctx, l.Store, func(b *api.BackupStatus) {
		if at := indexOf(b.Drops, d); at >= 0 {
			b.Drops[at].Reopening = false
		}
	})
}

// leftBy returns the node on which a move that has ended may have left a copy, or "".
func leftBy(d api.Drop) string {
	switch {
	case d.Group == nil || !d.Group.Claimed:
		return ""
	case d.Step == api.DropDone:
		return d.Group.From
	}
	return d.Group.To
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
