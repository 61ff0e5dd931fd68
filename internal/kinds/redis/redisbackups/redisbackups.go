// Package redisbackups copies the shards of the Redis Cluster into backups, and writes keys from backups and imports.
package redisbackups

import (
	"context"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/services/containers"
)

// Kind has no units: the controllers copy the data.
var Kind = kind.Kind{Keeper: newKeeper, Health: kind.Health{Conditions: conditions}}

// keeper answers the requests to one controller.
type keeper struct {
	kind.Controller
	due wake.Signal
}

func newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c, wake.New()}
	return kind.Keeper{
		Pass: kind.WakeIf(k.due, func(s kind.State) bool { return stateOf(s).restoreDue() }),
		Work: k.work,
		Routes: []kind.Route{
			{Method: http.MethodPost, Path: api.PathRestore, Role: api.Admin, Changes: containers.ChangesCluster, Handle: httpbody.WithJSON(k.postRestore)},
			{Method: http.MethodGet, Path: api.PathShard, Role: api.Admin, Handle: k.getShard},
			{Method: http.MethodPost, Path: api.PathKeys, Role: api.Admin, Stream: true, Changes: containers.ChangesCluster, Handle: k.postKeys},
			{Method: http.MethodGet, Path: api.PathClusterUsage, Role: api.Viewer, Handle: k.getUsage},
			{Method: http.MethodPost, Path: api.PathClusterImport, Role: api.Admin, Stream: true, Changes: containers.ChangesCluster, Handle: k.postImport},
		},
	}
}

func (k keeper) work(ctx context.Context, elected kind.Leader) error {
	l := &leader{Leader: elected}
	return backups.Work(ctx, k.due, l.Log, l.step)
}
