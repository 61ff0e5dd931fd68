package volumes

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/kinds/services/volumebackups"
	"devctl/internal/ops"
)

// Move is a move of volumes that the controllers would accept.
type Move struct {
	api.MoveRequest
	volumes Volumes
}

// PlanMove returns the move of a volume, and of those that services mount together with it.
func (v Volumes) PlanMove(ctx context.Context, volume Volume, to string) (Move, error) {
	m := Move{Names: []string{volume.Name}, From: volume.Node, To: to, Deployed: v.now.Deployed, volumes: v}
	if v.now.Deployment != nil {
		for _, group := range volumebackups.Groups(v.now.Deployment.Services, v.now.Volumes) {
			if slices.Contains(group, volume.Name) {
				m.Names = group
			}
		}
	}

	check := m.MoveRequest
	check.Check = true
	return m, v.stack.API.MoveVolumes(ctx, check)
}

// Run lets the controllers move the volumes, and waits until their services run again.
func (m Move) Run(ctx context.Context, show ops.Progress) error {
	s := m.volumes.stack
	s.Show = show
	if err := s.CheckUpgraded(ctx); err != nil {
		return err
	}
	drop, err := s.API.StartMove(ctx, m.MoveRequest)
	if err != nil {
		return err
	}

	names := strings.Join(m.Names, ", ")
	s.Show.Start("Moving " + names)
	_, err = s.FollowDrop(ctx, drop)
	switch {
	case errors.As(err, new(*ops.DropError)):
		err = fmt.Errorf("move %s, which stays on %s: %w", names, m.From, err)
		return ops.WithNext(err, "%s tries again", "volume move "+m.Names[0]+" "+m.To)
	case err != nil:
		return ops.WithNext(err, "the controllers continue: %s shows their progress, and %s ends the move", "status", "backup cancel")
	}

	s.Show.Done("Copied " + names + " to " + m.To)
	return AwaitRenewed(ctx, s, m.Names...)
}
