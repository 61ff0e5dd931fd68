// Package backups is the coordinator of a stack's backups. It decides when one is due, lets each source add its parts,
// and keeps track of the parts that fail. It knows no product.
package backups

import (
	"context"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/base/wake"
	"devctl/internal/kinds/kind"
)

// Sources fill a backup, one after the other.
type Sources []kind.BackupSource

// Kind returns the coordinator for these sources. It has no units: the controllers copy the data.
func (all Sources) Kind() kind.Kind {
	conditions := func(s kind.State) api.Conditions { return all.stateOf(s).conditions(s.Time) }
	return kind.Kind{Keeper: all.newKeeper, Health: kind.Health{Conditions: conditions, Metrics: metrics}}
}

// keeper answers the requests to one controller.
type keeper struct {
	kind.Controller
	sources Sources
	due     wake.Signal
}

func (all Sources) newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c, all, wake.New()}
	routes := []kind.Route{
		{Method: http.MethodPost, Path: api.PathBackup, Role: api.Admin, Handle: k.WithState(k.postBackup)},
		{Method: http.MethodGet, Path: api.PathBackupList, Role: api.Viewer, Handle: k.WithState(k.getList)},
		{Method: http.MethodGet, Path: api.PathBackupSecrets, Role: api.Admin, Handle: k.WithState(k.getSecrets)},
		{Method: http.MethodPut, Path: api.PathBackupWrappedKey, Role: api.Admin, Handle: httpbody.WithJSON(k.putWrappedKey)},
		{Method: http.MethodGet, Path: api.PathArchive, Role: api.Admin, Handle: k.getArchive},
		{Method: http.MethodPost, Path: api.PathArchive, Role: api.Admin, Stream: true, Handle: k.postArchive},
	}
	for _, source := range all {
		if source.Routes != nil {
			routes = append(routes, source.Routes(c)...)
		}
	}
	return kind.Keeper{
		Key: kind.Backups, Wakes: true, Pass: k.pass, Work: k.work, Routes: routes,
		Latest: &kind.Latest{}, // an older status would repeat a restore, or forget that one is incomplete
	}
}

// pass wakes the loop if something is due.
func (k keeper) pass(_ context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	if l.Backups(s.Deployment) != nil && k.sources.stateOf(s).next(l.Now()) != nothing {
		k.due.Send()
	}
	return nil, nil
}

func (k keeper) work(ctx context.Context, elected kind.Leader) error {
	l := &leader{Leader: elected, sources: k.sources}
	return Work(ctx, k.due, l.Log, l.step)
}

// postBackup creates a task for the leader to take a backup. It responds with the task. It replaces an older task that
// still runs, because that one may have copied a part before the caller's last write.
func (k keeper) postBackup(w http.ResponseWriter, r *http.Request, s kind.State) error {
	if k.Backups(s.Deployment) == nil {
		return backup.ErrNoPlace
	}
	if err := kind.CheckRecovered(s.Deployment); err != nil {
		return err
	}
	var task api.BackupTask
	err := Note(r.Context(), k.Store, func(b *api.BackupStatus) {
		begun := s.Time
		if b.Backup.Running() && !b.Backup.Begun.Before(begun) { // the leader's clock may be ahead
			begun = b.Backup.Begun.Add(time.Millisecond)
		}
		task = api.BackupTask{Backup: backup.Name(begun), Begun: begun}
		b.Backup = &task
	})
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	k.Record(r, "backup requested")
	return httpbody.OK(w, task)
}

// state is a kind.State with the values that this package uses.
type state struct {
	kind.State
	backups api.BackupStatus
	sources Sources
}

func (all Sources) stateOf(s kind.State) state { return state{s, kind.Backups.In(s.Values), all} }

// look returns the latest state.
func (all Sources) look(ctx context.Context, c kind.Controller) (state, error) {
	s, err := c.Look(ctx)
	return all.stateOf(s), err
}
