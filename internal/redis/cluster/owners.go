package cluster

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"devctl/internal/redis"
)

// Owners returns the primaries with their slots, as reported by the first of the members (host:port) that responds.
func Owners(ctx context.Context, members []string, creds redis.Credentials) (redis.Owners, error) {
	var errs []error
	for _, address := range members {
		replies, err := redis.Once(ctx, address, creds, redis.Command{"CLUSTER", "NODES"})
		var nodes []node
		if err == nil {
			nodes, err = parseNodes(replies[0])
		}
		if err != nil {
			errs = append(errs, fmt.Errorf("ask %s for the primaries: %w", address, err))
			continue
		}
		owners := redis.Owners{}
		for _, n := range nodes {
			if n.primary && len(n.slots) > 0 { // even if it failed: a replica takes over, and must get the functions too
				owners[n.address] = n.ownsSlot
			}
		}
		return owners, nil
	}
	return nil, errors.Join(errs...)
}

func (n node) ownsSlot(slot int) bool {
	return slices.ContainsFunc(n.slots, func(r slotRange) bool { return r.first <= slot && slot <= r.last })
}
