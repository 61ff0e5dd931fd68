package kind

import (
	"context"
	"fmt"
	"slices"

	"devctl/api"
	"devctl/units"
)

// Once returns a unit that runs to its end on a node, such as units.Discard.
func Once(node, service string, unit units.Unit, reason string) Unit {
	a := api.Assignment{Node: node, Unit: unit.Name, Text: unit.Text, Service: service, Instance: &api.Instance{Run: -1}}
	return Unit{Assignment: a, Reason: reason}
}

// ForgetGoneVolumes forgets those of a kind's volumes that were discarded, or whose node or disk is not part of d.
func (l Leader) ForgetGoneVolumes(ctx context.Context, s State, d api.Deployment, owns func(volume string) bool) error {
	for volume, location := range s.Volumes {
		if !owns(volume) {
			continue
		}
		node, disk := api.SplitLocation(location)
		discarded := func(a api.Assignment) bool { return a.Unit == units.DiscardName(volume) && s.Done(a) }
		if HasNode(d.AllNodes(), node) && disk == d.Disks[node].ID && !slices.ContainsFunc(s.Assignments, discarded) {
			continue
		}
		if err := l.ForgetVolume(ctx, volume); err != nil {
			return fmt.Errorf("forget volume %s: %w", volume, err)
		}
		delete(s.Volumes, volume)
	}
	return nil
}
