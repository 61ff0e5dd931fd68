// Package backups conducts the long operations on a stack's data: backups, their verification, and the drops, which close
// data to delete, replace or move it. One runner on the leader runs all of them. It knows no product.
package backups

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// Sources fill a backup, one after the other.
type Sources []kind.BackupSource

// Kind returns the coordinator for these sources. It has no units: the controllers copy the data.
func (all Sources) Kind() kind.Kind {
	conditions := func(s kind.State) api.Conditions { return all.stateOf(s).conditions(s.Time) }
	return kind.Kind{Keeper: all.newKeeper, Health: kind.Health{Status: dropLines, Conditions: conditions, Metrics: metrics}}
}

// keeper answers the requests to one controller.
type keeper struct {
	kind.Controller
	sources Sources
	jobs    chan []job // those of the leader's latest pass
}

func (all Sources) newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c, all, make(chan []job, 1)}
	routes := []kind.Route{
		{Method: http.MethodPost, Path: api.PathBackup, Role: api.Admin, Changes: kind.NoData, Handle: k.WithState(k.postBackup)},
		{Method: http.MethodPost, Path: api.PathBackupFull, Role: api.Admin, Changes: kind.NoData, Handle: k.WithState(k.postBackup)},
		{Method: http.MethodPost, Path: api.PathBackupCancel, Role: api.Admin, Changes: kind.NoData, Handle: k.WithState(k.postCancel)},
		{Method: http.MethodPost, Path: api.PathBackupImport, Role: api.Operator, Changes: kind.NoData, Handle: k.WithState(k.postImport)},
		{Method: http.MethodPost, Path: api.PathBackupVerify, Role: api.Admin, Changes: kind.NoData, Handle: k.WithState(k.postVerify)},
		{Method: http.MethodPost, Path: api.PathBackupPrune, Role: api.Admin, Changes: kind.ProjectData, Handle: httpbody.WithJSON(k.postPrune)},
		{Method: http.MethodPost, Path: api.PathDrops, Role: api.Admin, Changes: kind.ProjectData, Handle: k.WithState(k.postDrop)},
		{Method: http.MethodGet, Path: api.PathDrops, Role: api.Viewer, Handle: k.WithState(getDrops)},
		{Method: http.MethodGet, Path: api.PathBackupList, Role: api.Viewer, Handle: k.WithState(k.getList)},
		{Method: http.MethodGet, Path: api.PathBackupSecrets, Role: api.Admin, Handle: k.WithState(k.getSecrets)},
		{Method: http.MethodPut, Path: api.PathBackupWrappedKey, Role: api.Admin, Changes: kind.NoData, Handle: httpbody.WithJSON(k.putWrappedKey)},
		{Method: http.MethodPut, Path: api.PathBackupKey, Role: api.Admin, Changes: kind.NoData, Handle: httpbody.WithJSON(k.putKey)},
		{Method: http.MethodGet, Path: api.PathArchive, Role: api.Admin, Handle: k.getArchive},
		{Method: http.MethodPost, Path: api.PathArchive, Role: api.Admin, Stream: true, Changes: kind.ProjectData, Handle: k.postArchive},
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

// pass ends the drops that are overdue, and tells the runner what to run.
func (k keeper) pass(ctx context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	now := k.sources.stateOf(s)
	if endOverdue(&api.BackupStatus{Drops: slices.Clone(now.backups.Drops)}, l.Now()) {
		return nil, Note(ctx, l.Store, func(b *api.BackupStatus) { endOverdue(b, l.Now()) })
	}

	select {
	case <-k.jobs:
	default:
	}
	k.jobs <- now.jobs(l.Now(), l.Backups(s.Deployment) != nil)
	return nil, nil
}

func (k keeper) work(ctx context.Context, elected kind.Leader) error {
	r := runner{leader: &leader{Leader: elected, sources: k.sources}, running: map[string]runningJob{}, ended: make(chan string)}
	return r.run(ctx, k.jobs)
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
	err := Note(r.Context(), k.Store, func(b *api.BackupStatus) { task = request(b, s.Time, r.URL.Path == api.PathBackupFull) })
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	k.Record(r, "backup requested")
	return httpbody.OK(w, task)
}

// request replaces the task to take a backup, and returns the new one.
func request(b *api.BackupStatus, now time.Time, full bool) api.BackupTask {
	if b.Backup.Running() && !b.Backup.Begun.Before(now) { // the leader's clock may be ahead
		now = b.Backup.Begun.Add(time.Millisecond)
	}
	b.Backup = &api.BackupTask{Backup: backup.Name(now), Begun: now}
	if full {
		b.FullSince = now.Truncate(time.Millisecond) // as in the backup's name
	}
	return *b.Backup
}

var errCancelled = errors.New("it was cancelled")

// postCancel ends the task to take a backup, and the drops. The leader then stops its attempts.
func (k keeper) postCancel(w http.ResponseWriter, r *http.Request, s kind.State) error {
	var task api.BackupTask
	err := kind.Backups.Update(r.Context(), k.Store, func(b *api.BackupStatus) error {
		reopens := cancelDrops(b)
		switch {
		case b.Backup.Running():
			b.Cancelled = b.Backup.Backup
			b.Backup.Ended = s.Time
			b.Backup.Problem = errCancelled.Error()
			b.Backup.Step = ""
			b.BackupProblem = fmt.Sprintf("backup %s failed: %s", b.Backup.Backup, errCancelled)
			task = *b.Backup
		case !reopens:
			return kind.Refuse(http.StatusConflict, "`devctl status` shows the last one.", "no backup and no other operation is running")
		}
		return nil
	})
	if err != nil {
		return k.Explain(r.Context(), err)
	}
	k.Record(r, "backup cancelled")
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
