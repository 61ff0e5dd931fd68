// Package backups is the coordinator of a stack's backups. It decides when one is due, lets each source add its parts,
// and keeps track of the parts that fail. It knows no product.
package backups

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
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
	return kind.Kind{Keeper: all.newKeeper, Health: kind.Health{Status: dropLines, Conditions: conditions, Metrics: metrics}}
}

// keeper answers the requests to one controller.
type keeper struct {
	kind.Controller
	sources   Sources
	due       wake.Signal
	verifyDue wake.Signal
	dropDue   wake.Signal
	reopenDue wake.Signal
}

func (all Sources) newKeeper(c kind.Controller) kind.Keeper {
	k := keeper{c, all, wake.New(), wake.New(), wake.New(), wake.New()}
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

// pass wakes the loops if something is due.
func (k keeper) pass(_ context.Context, l kind.Leader, s kind.State) ([]api.Event, error) {
	now := k.sources.stateOf(s)
	if slices.ContainsFunc(now.backups.Drops, needsLeader(l.Now())) {
		k.dropDue.Send()
	}
	if slices.ContainsFunc(now.backups.Drops, isReopening) {
		k.reopenDue.Send()
	}
	if l.Backups(s.Deployment) == nil {
		return nil, nil
	}
	if now.next(l.Now()) != nothing {
		k.due.Send()
	}
	if now.backups.Verify.Running() || now.verifyIsDue(l.Now()) {
		k.verifyDue.Send()
	}
	return nil, nil
}

func (k keeper) work(ctx context.Context, elected kind.Leader) error {
	l := &leader{Leader: elected, sources: k.sources}
	var others sync.WaitGroup // they take hours, in which backups continue
	defer others.Wait()
	others.Go(func() { _ = Work(ctx, k.verifyDue, l.Log, l.verifyStep) }) // all return the cause
	others.Go(func() { _ = Work(ctx, k.dropDue, l.Log, l.dropStep) })
	others.Go(func() { _ = Work(ctx, k.reopenDue, l.Log, l.reopenStep) })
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
			task = *b.Backup
		case !reopens:
			return kind.Refuse(http.StatusConflict, "`devctl status` shows the last one.", "no backup is running")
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
