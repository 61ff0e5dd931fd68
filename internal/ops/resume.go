package ops

import (
	"context"
	"slices"
	"time"

	"devctl/api"
)

// WaitResumed waits until a stack whose machines have just started is healthy. At first, etcd still has the heartbeats
// from before the stop, so each node must send another one.
func (s Stack) WaitResumed(ctx context.Context, timeout time.Duration) (api.Status, error) {
	first := map[string]time.Time{}
	return s.wait(ctx, wait{
		who: "stack " + s.Name, until: "it is healthy", timeout: timeout,
		fits: func(st api.Status) bool {
			for _, n := range st.Nodes {
				if _, seen := first[n.Name]; !seen {
					first[n.Name] = n.LastHeartbeat
				}
			}
			starts := func(n api.NodeStatus) bool { return n.LastHeartbeat.Equal(first[n.Name]) || n.Starting > 0 }
			return st.Deployed == "" || st.Healthy && !slices.ContainsFunc(st.Nodes, starts)
		},
	})
}
