package scaling

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/store"
	"devctl/internal/kinds"
)

// hasUnsentLogs reports whether one of the nodes has log lines that would be lost with its machine.
func hasUnsentLogs(ctx context.Context, db *store.Store, nodes ...api.NodeRecord) bool {
	var unsent atomic.Bool
	var calls sync.WaitGroup
	for _, n := range nodes {
		if n.Logs == nil {
			continue
		}

		calls.Go(func() {
			agents := &http.Transport{TLSClientConfig: db.TLS, DisableKeepAlives: true}
			if kinds.HasUnsentLogs(ctx, agents, n) {
				unsent.Store(true)
			}
		})
	}
	calls.Wait()

	return unsent.Load()
}

// awaitsLogs is hasUnsentLogs for a user's command, which a dead receiver must not fail.
func (h API) awaitsLogs(ctx context.Context, nodes []api.NodeRecord, machines ...string) bool {
	awaited := lists.Filter(nodes, func(n api.NodeRecord) bool {
		return slices.Contains(machines, n.ID) && !kinds.LogsAreStuck(n)
	})

	return hasUnsentLogs(ctx, h.Store, awaited...)
}
