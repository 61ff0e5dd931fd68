package backups

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

const (
	verifyEvery      = 7 * 24 * time.Hour
	firstVerifyAfter = 24 * time.Hour // after the first backup, and after damage
	verifyAgainAfter = time.Hour      // if the backup was unreadable
	maxUnreadable    = 24 * time.Hour // before that counts as a problem
	verifyRate       = 20 << 20       // bytes per second
	verifyPause      = 20 * time.Second
)

// verifiedKey has the results for the latest backups, by their names. Main nodes cannot change a description.
const verifiedKey kind.Key[map[string]api.Verification] = api.KeyRoot + "verified-backups"

// canVerify reports whether there is a backup in the stack's present place.
func (s state) canVerify() bool {
	return s.Deployment != nil && s.backups.Last != nil && !s.Deployment.Backups.Left(s.backups.Last)
}

// verifyIsDue reports false without a schedule, because a bucket's rule then deletes the latest backup one day.
func (s state) verifyIsDue(now time.Time) bool {
	next := s.backups.NextVerify
	if !s.canVerify() || s.Deployment.Backups.Every() == 0 || next.IsZero() {
		return false
	}
	if !now.Before(next) || next.Sub(now) > verifyEvery+time.Hour { // the latter is from a wrong clock
		return true
	}
	if !s.backups.UnreadableSince.IsZero() { // it tries again at NextVerify
		return false
	}
	return next.Before(s.night(now).Next) && s.next(now) == nothing // it reads the backup of that night
}

// requestVerify creates a task for the latest backup, unless one is running.
func requestVerify(b *api.BackupStatus, now time.Time) {
	if !b.Verify.Running() && b.Last != nil {
		b.Verify = &api.BackupTask{Backup: b.Last.Name, Begun: now}
	}
}

// postVerify lets the leader verify the latest backup now. It responds with the task.
func (k keeper) postVerify(w http.ResponseWriter, r *http.Request, s kind.State) error {
	if k.Backups(s.Deployment) == nil {
		return backup.ErrNoPlace
	}
	if !k.sources.stateOf(s).canVerify() {
		return kind.Refuse(http.StatusConflict, "`devctl backup create` takes one.", "the stack has no backup in its present place")
	}

	var task *api.BackupTask
	err := Note(r.Context(), k.Store, func(b *api.BackupStatus) {
		requestVerify(b, s.Time)
		task = b.Verify
	})
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	k.Record(r, "verification of the latest backup requested")
	return httpbody.OK(w, task)
}

// verifyStep starts or does a verification. It returns an error only if it cannot read or write etcd.
func (l *leader) verifyStep(ctx context.Context) error {
	s, err := l.sources.look(ctx, l.Controller)
	switch {
	case err != nil:
		return err
	case s.backups.Verify.Running() && l.Backups(s.Deployment) != nil:
		return l.verify(ctx, s)
	case s.verifyIsDue(l.Now()):
		return Note(ctx, l.Store, func(b *api.BackupStatus) { requestVerify(b, l.Now()) })
	}
	return nil
}

// scrub returns a reader of backups that leaves most of the bandwidth to others.
func (l *leader) scrub(ctx context.Context, place backup.Place) (backup.Scrub, error) {
	key, err := l.BackupKey(ctx)
	if err != nil {
		return backup.Scrub{}, err
	}
	cipher, err := backup.NewLogCipher(key)
	return backup.Scrub{From: place, Cipher: cipher, Rate: verifyRate, Pause: verifyPause}, err
}

// verify reads all that a restore of the task's backup needs, and records the result.
func (l *leader) verify(ctx context.Context, s state) error {
	name := s.backups.Verify.Backup
	place := l.Backups(s.Deployment)
	scrub, err := l.scrub(ctx, place)
	if err != nil {
		return err
	}
	info, failure := scrub.Find(ctx, name)
	if failure == nil {
		failure = scrub.Run(ctx, info)
	}

	after, err := l.sources.look(ctx, l.Controller)
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		return err // the next leader starts again
	}
	if last := after.backups.Last; failure != nil && last != nil && last.Name != name {
		if _, err := place.Find(ctx, name); err != nil { // the rule has removed it meanwhile
			return Note(ctx, l.Store, func(b *api.BackupStatus) { b.Verify = &api.BackupTask{Backup: last.Name, Begun: l.Now()} })
		}
	}

	l.Log.Info("verification has ended", "name", name, "error", failure)
	if failure == nil || backup.IsLost(failure) {
		if err := l.recordVerification(ctx, name, failure); err != nil {
			return err
		}
	}
	return Note(ctx, l.Store, func(b *api.BackupStatus) { concludeVerify(b, *s.backups.Verify, failure, l.Now()) })
}

// concludeVerify ends a task. Damage starts a full backup. So does a backup that stays unreadable, but its place gets
// time to come back first.
func concludeVerify(b *api.BackupStatus, task api.BackupTask, failure error, now time.Time) {
	since := b.UnreadableSince
	if since.IsZero() {
		since = now
	}
	task.Ended = now
	b.Verify = &task
	b.UnreadableSince = time.Time{}
	if failure == nil {
		b.NextVerify = now.Add(verifyEvery)
		return
	}

	task.Problem = failure.Error()
	switch {
	case backup.IsLost(failure):
		b.Damage = fmt.Sprintf("backup %s cannot be restored: %s", task.Backup, failure)
	case now.Sub(since) >= maxUnreadable:
		b.Damage = fmt.Sprintf("backup %s has been unreadable for a day: %s", task.Backup, failure)
	default:
		b.UnreadableSince = since
		b.NextVerify = now.Add(verifyAgainAfter)
		return
	}
	b.NextVerify = now.Add(firstVerifyAfter)
	request(b, now, true)
}

// recordVerification stores a result for the list of backups. damage may be nil.
func (l *leader) recordVerification(ctx context.Context, name string, damage error) error {
	result := api.Verification{Time: l.Now()}
	if damage != nil {
		result.Damage = damage.Error()
	}
	return verifiedKey.Change(ctx, l.Store, func(all *map[string]api.Verification) {
		names := slices.Sorted(maps.Keys(*all))
		kept := map[string]api.Verification{}
		for _, other := range names[max(0, len(names)-maxListed):] {
			kept[other] = (*all)[other]
		}
		kept[name] = result
		*all = kept
	})
}

// noteUnusable reports why a backup cannot build on the one with this name.
func (l *leader) noteUnusable(ctx context.Context, name string, why error) {
	l.Log.Warn("cannot build on the last backup, taking a full one", "last", name, "error", why)
	if !backup.IsLost(why) {
		return
	}
	if err := l.recordVerification(ctx, name, why); err != nil {
		l.Log.Warn("cannot mark a backup as damaged", "error", err)
	}
}
