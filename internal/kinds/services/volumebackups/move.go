package volumebackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"golang.org/x/sync/errgroup"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
)

// mover has the leader's steps of a move.
var mover = kind.Mover{Prepare: prepareMove, Copy: copyGroup, Switch: switchGroup, Discard: discardCopies}

func prepareMove(ctx context.Context, c kind.Controller, g api.VolumeGroup) error {
	return Sender(Relay{c}.Send).Run(ctx, NewJob(CheckVacant, g.To, g.Names...), nil)
}

// copyGroup copies the volumes to their new node, in place of what an earlier attempt has left.
func copyGroup(ctx context.Context, c kind.Controller, g api.VolumeGroup) error {
	send := Sender(Relay{c}.Send)
	if err := send.Run(ctx, NewJob(Discard, g.To, g.Names...), nil); err != nil {
		return err
	}
	for _, name := range g.Names {
		if err := send.copy(ctx, name, g.From, g.To); err != nil {
			return fmt.Errorf("volume %s: %w", name, err)
		}
	}

	s, err := c.Look(ctx)
	if err != nil {
		return err
	}
	for _, group := range Groups(s.Deployment.Services, s.Volumes) {
		if staying := lists.Without(group, g.Names); len(staying) > 0 && len(staying) < len(group) {
			return fmt.Errorf("since the last deploy, a service also needs volume %s", staying[0])
		}
	}
	return nil
}

// copy sends the archive of a volume from one node to another.
func (send Sender) copy(ctx context.Context, name, from, to string) error {
	archive, packed := io.Pipe()
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() error {
		err := send.Export(ctx, NewJob(Export, from, name), packed)
		packed.CloseWithError(err)
		return err
	})
	both.Go(func() error {
		err := send.Run(ctx, NewJob(Import, to, name), func(w io.Writer) error {
			_, err := io.Copy(w, archive)
			return err
		})
		archive.CloseWithError(err)
		return err
	})
	return both.Wait()
}

// switchGroup gives the volumes their new node. Their services stay stopped until all have it.
func switchGroup(ctx context.Context, l kind.Leader, g api.VolumeGroup) error {
	s, err := l.Look(ctx)
	if err != nil {
		return err
	}
	for _, name := range g.Names {
		err = errors.Join(err, l.PlaceVolume(ctx, name, api.Location(g.To, s.Deployment.Disks[g.To].ID)))
	}
	return err
}

// discardCopies waits for a node that is away, unless it has left the stack.
func discardCopies(ctx context.Context, c kind.Controller, node string, names []string) error {
	s, err := c.Look(ctx)
	if err != nil || !kind.HasNode(s.Deployment.VolumeNodes(), node) {
		return err
	}

	names = lists.Filter(names, func(name string) bool { // a later move may have brought it back
		home, _ := api.SplitLocation(s.Volumes[name])
		return home != node
	})
	if len(names) == 0 {
		return nil
	}
	return Sender(Relay{c}.Send).Run(ctx, NewJob(Discard, node, names...), nil)
}

// isCopiedTo reports whether a move copies a volume to a node now.
func isCopiedTo(s kind.State, name, node string) bool {
	return slices.ContainsFunc(kind.Backups.In(s.Values).Drops, func(d api.Drop) bool {
		return d.Step == api.DropCopying && d.Group.To == node && slices.Contains(d.Group.Names, name)
	})
}
