package redisservers

import (
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"devctl/internal/kinds/kind"
)

// Problems describes the servers with a copy that does not run or is not in sync. It asks the copies of those with replicas.
func Problems(ctx context.Context, now kind.State) []string {
	s := stateOf(now)
	out := make([]string, len(s.servers.All))
	var all errgroup.Group
	all.SetLimit(askedAtOnce)
	for i, one := range s.servers.All {
		all.Go(func() error {
			st := s.serverStatus(one.RedisServer)
			if st.Problem == "" && one.Copies() > 1 {
				st.Problem = s.whyNeeded(ctx, one.RedisServer, st.Node)
			}
			if st.Problem != "" && !one.Deleted {
				out[i] = fmt.Sprintf("Redis server %s: %s", one.Name, st.Problem)
			}
			return nil
		})
	}
	_ = all.Wait() // none fails
	return slices.DeleteFunc(out, func(problem string) bool { return problem == "" })
}
