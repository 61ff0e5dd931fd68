package redisservers

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redis/redishost"
	"devctl/units"
)

// keepServers marks Redis servers whose time is over as deleted. It forgets the deleted data of servers and copies, and then the deleted
// servers. It also forgets a copy's data on a lost disk, so that the copy starts on the new one.
func keepServers(ctx context.Context, l kind.Leader, s *state) error {
	now := l.Now()
	if err := forgetVolumes(ctx, l, s); err != nil {
		return err
	}

	gone := func(one server) bool { return one.Deleted && len(s.assigned(one.RedisServer)) == 0 && !s.hasData(one) }
	expired := func(one server) bool { return !one.Deleted && !one.Expires.IsZero() && !now.Before(one.Expires) }
	needsUpdate := func(one server) bool { return gone(one) || expired(one) || one.Manager == "" }
	if !slices.ContainsFunc(s.servers.All, needsUpdate) {
		return nil
	}

	hash, err := manager(ctx, l.Controller, *s) // for the servers of an older devctl
	if err != nil {
		return fmt.Errorf("update the Redis servers: %w", err)
	}
	err = Key.Change(ctx, l.Store, func(all *List) {
		all.All = slices.DeleteFunc(all.All, func(one server) bool {
			// One that was requested in the meantime has not run yet.
			return slices.Contains(s.servers.All, one) && gone(one)
		})
		for i := range all.All {
			one := &all.All[i]
			one.Manager = hash
			if expired(*one) {
				one.Deleted = true
				one.Expired = true
			}
		}
		s.servers = *all
	})
	if err != nil {
		return fmt.Errorf("update the Redis servers: %w", err)
	}
	return nil
}

// forgetVolumes forgets the volumes whose data is deleted or lost.
func forgetVolumes(ctx context.Context, l kind.Leader, s *state) error {
	discarded := map[string]bool{} // units that have deleted their volume
	for _, a := range s.Assignments {
		if a.Once() && s.Done(a) {
			discarded[a.Unit] = true
		}
	}

	target := s.Target()
	for _, volume := range slices.Sorted(maps.Keys(s.Volumes)) {
		owns := func(one server) bool { return one.CopyOf(volume) > 0 }
		drops := func(one server) bool { return owns(one) && (one.Deleted || one.CopyOf(volume) > one.Copies()) }

		deleted := discarded[units.DiscardName(volume)] && slices.ContainsFunc(s.servers.All, owns)
		node, _ := api.SplitLocation(s.Volumes[volume])
		if !kind.HasNode(target.AllNodes(), node) { // it took its data with it
			deleted = slices.ContainsFunc(s.servers.All, drops)
		}
		if !deleted && !redishost.Refillable(target, volume) {
			continue
		}

		if err := l.ForgetVolume(ctx, volume); err != nil {
			return fmt.Errorf("forget volume %s: %w", volume, err)
		}
		delete(s.Volumes, volume)
	}
	return nil
}

// hasData reports whether a copy of the server has a volume.
func (s state) hasData(one server) bool {
	return slices.ContainsFunc(slices.Collect(maps.Keys(s.Volumes)), func(volume string) bool { return one.CopyOf(volume) > 0 })
}
