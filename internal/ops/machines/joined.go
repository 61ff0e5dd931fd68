package machines

import (
	"context"
	"slices"

	"devctl/api"
	"devctl/internal/ops"
)

// WaitJoined waits until a main node that has just started votes and sends heartbeats. Unlike WaitHealthy, it accepts
// problems that only the next deployment solves. A server keeps its machine in an upgrade, so this ends its claim.
func WaitJoined(ctx context.Context, s ops.Stack, node api.Identity) (api.Status, error) {
	beats := ops.Heartbeats{}
	st, err := s.Wait(ctx, ops.Condition{
		Who: node.Name, Until: "it has joined the stack", Timeout: ops.HealTimeout,
		Fits: func(st api.Status) bool {
			_, lives := ops.NodeOf(st, node.Name)
			return beats.Renewed(st) && lives && slices.Contains(st.Etcd.Voters, node.Name)
		},
	})
	if err == nil {
		endClaim(ctx, s, node)
	}
	return st, err
}
