// Package redisbackups takes backups of the Redis Cluster, of the Redis servers on request, and of the archives that other
// kinds declare. It also restores the cluster and the archives.
package redisbackups

import (
	"context"
	"net/http"

	"devctl/api"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/rediscluster"
	"devctl/internal/kinds/redisservers"
	"devctl/internal/kinds/volumebackups"
)

// Kind has no units: the controllers copy the data.
var Kind = kind.Kind{Keeper: newKeeper}

// keeper answers the requests to one controller.
type keeper struct {
	kind.Controller
	due chan struct{} // holds one value when a backup is to be taken or restored
}

// leader takes and restores backups while its controller leads.
type leader struct {
	kind.Leader
	stuck stuck // the backup or restore that fails
}

func newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c, make(chan struct{}, 1)}
	return kind.Keeper{
		Key: kind.Backups, Wakes: true, Pass: k.pass, Work: k.keepBackups,
		Latest:   &kind.Latest{}, // an older status would repeat a restore, or forget that one is incomplete
		Warnings: func(s kind.State) []string { return stateOf(s).backupProblems(s.Time) },
		Routes: append([]kind.Route{
			{Method: http.MethodPost, Path: api.PathBackup, Role: api.Admin, Handle: k.postBackup},
			{Method: http.MethodGet, Path: api.PathBackupList, Role: api.Viewer, Handle: k.getList},
			{Method: http.MethodGet, Path: api.PathBackupSecrets, Role: api.Admin, Handle: k.getSecrets},
			{Method: http.MethodPost, Path: api.PathRestore, Role: api.Admin, Handle: k.postRestore},
			{Method: http.MethodGet, Path: api.PathShard, Role: api.Admin, Handle: k.getShard},
			{Method: http.MethodPost, Path: api.PathKeys, Role: api.Admin, Stream: true, Handle: k.postKeys},
			{Method: http.MethodGet, Path: api.PathArchive, Role: api.Admin, Handle: k.getArchive},
			{Method: http.MethodPost, Path: api.PathArchive, Role: api.Admin, Stream: true, Handle: k.postArchive},
		}, volumebackups.Relay{Controller: c}.Routes()...),
	}
}

// pass wakes keepBackups if something is due.
func (k keeper) pass(_ context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	if l.Backups(s.Deployment) != nil && stateOf(s).backupWork(l.Now()) != nothing {
		select {
		case k.due <- struct{}{}:
		default:
		}
	}
	return nil, nil
}

// state is a kind.State with the values that this package uses.
type state struct {
	kind.State
	backups api.BackupStatus
	redis   api.RedisStatus
	servers []api.RedisServer
}

func stateOf(s kind.State) state {
	return state{s, kind.Backups.In(s.Values), rediscluster.Key.In(s.Values).Status(), redisservers.Key.In(s.Values).Requested()}
}

// look returns the latest state.
func look(ctx context.Context, c kind.Controller) (state, error) {
	s, err := c.Look(ctx)
	return stateOf(s), err
}
