package ops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/base/version"
)

// dropPoll is the time between two questions about a drop.
const dropPoll = 250 * time.Millisecond

var dropWaits = map[api.DropStep]string{
	api.DropWaiting:   "another operation to end",
	api.DropPreparing: "the new node",
	api.DropClosing:   "its writers to stop",
	api.DropSaving:    "the data to be copied",
	api.DropChecking:  "the copy to be checked",
	api.DropCopying:   "the data to be copied",
}

// DropError is why the controllers have not deleted or moved data. Its writers continue.
type DropError struct {
	Problem string
	At      api.DropStep // that has failed; empty if the request was refused
}

func (e *DropError) Error() string { return e.Problem }

// Drop lets the controllers stop the writers of some data, save it, check the copy, and delete it. It waits until they
// have done so, or ctx ends. name is what the user calls the data.
func (s Stack) Drop(ctx context.Context, req api.DropRequest, name string) (api.Drop, error) {
	drop, err := s.API.Drop(ctx, req)
	if Refused(err, http.StatusNotImplemented) || Refused(err, http.StatusFailedDependency) {
		return drop, &DropError{Problem: err.Error()}
	}
	if err != nil || drop.Step == api.DropDone || req.NoBackup && req.Kind != api.DropVolume {
		return drop, err
	}
	if drop.NoBackup || drop.Step == api.DropDeleting {
		return s.FollowDrop(ctx, drop)
	}

	s.Show.Start("Backing up " + name)
	if drop, err = s.FollowDrop(ctx, drop); err != nil {
		return drop, err
	}
	if drop.Backup == "" && !backup.PartKind(drop.Kind).Continuous() {
		s.Show.Done("Found nothing to back up in " + name)
	} else {
		s.Show.Done("Backed up " + name)
	}
	return drop, nil
}

// BackUpImport lets the controllers take a backup after an import. That is complete, so a failure is only a warning.
func (s Stack) BackUpImport(ctx context.Context) {
	_, err := Ask(ctx, func(ctx context.Context) (struct{}, error) { return struct{}{}, s.API.NoteImport(ctx) })
	if err != nil {
		s.Say("warning: the imported data waits for the next scheduled backup: %s.", err)
	}
}

// FollowDrop waits for the end of a drop, also through the election of another leader.
func (s Stack) FollowDrop(ctx context.Context, drop api.Drop) (api.Drop, error) {
	for drop.Running() {
		s.Show.Wait(cmp.Or(dropWaits[drop.Step], "the leading controller"))
		if !s.Pause(ctx, dropPoll) || ctx.Err() != nil {
			return drop, ctx.Err()
		}

		all, err := Ask(ctx, s.API.Drops)
		if err != nil {
			continue
		}
		now, found := lists.Find(all, func(d api.Drop) bool { return d.DropSubject == drop.DropSubject })
		switch {
		case !found:
			return drop, WithNext(errors.New("the controllers no longer know the request"), "%s shows what the stack has", "status")
		case !now.Begun.Before(drop.Begun):
			drop = now
		}
	}

	if drop.Step == api.DropFailed {
		return drop, &DropError{Problem: drop.Problem, At: drop.FailedAt}
	}
	return drop, nil
}

// Delete is Drop for a server or a volume. command deletes it.
func (s Stack) Delete(ctx context.Context, what api.DropSubject, noBackup bool, command string) (api.Drop, error) {
	drop, err := s.Drop(ctx, api.DropRequest{DropSubject: what, NoBackup: noBackup}, what.Title())
	switch failure, failed := errors.AsType[*DropError](err); {
	case failed && (noBackup || failure.At == api.DropDeleting):
		return drop, WithNext(fmt.Errorf("delete %s: %w", what.Title(), err), "%s tries again", command)
	case failed:
		err = fmt.Errorf("nothing was deleted, because %s cannot be backed up first: %w", what.Title(), err)
		return drop, WithNext(err, "%s tries again, and %s deletes the data without a backup", command, command+" --no-backup")
	case ctx.Err() != nil && drop.Step != "":
		return drop, WithNext(ctx.Err(), "the controllers continue, and %s keeps the data", "backup cancel")
	}
	return drop, err
}

// CheckUpgraded refuses an operation that the controllers of the last release would do without a drop.
func (s Stack) CheckUpgraded(ctx context.Context) error {
	now, err := Ask(ctx, s.API.Assignments)
	for node, release := range now.Releases {
		if version.Before(release, version.Version) {
			return WithNext(fmt.Errorf("nothing was changed, because %s still runs devctl %s", node, release), "%s upgrades it", "up")
		}
	}
	return err
}

// AfterReplacing says what becomes of keys whose restore or import has failed.
func AfterReplacing(noBackup bool) string {
	if noBackup {
		return "half-replaced keys stay closed to clients"
	}
	return "the controllers bring back any keys that were replaced"
}

// WayBack returns the backup with the data that the last restore or import has replaced, or "". `backup list` shows it too.
func (s Stack) WayBack(ctx context.Context, subject api.DropSubject) string {
	all, _ := Ask(ctx, s.API.Drops)
	d, _ := lists.Find(all, func(d api.Drop) bool { return d.DropSubject == subject && d.Restore })
	return d.Backup
}

// Reopen starts the services of a closed stack again, and opens its databases. It also works after ctx has ended.
func (s Stack) Reopen(ctx context.Context) error {
	ctx = context.WithoutCancel(ctx)
	all, err := Ask(ctx, s.API.Drops)
	isOther := func(d api.Drop) bool { return d.Running() && d.Kind != api.DropStack }
	if err != nil || slices.ContainsFunc(all, isOther) { // that one has kept the stack from closing, and a cancel would end it
		return err
	}

	_, err = Ask(ctx, s.API.CancelBackup)
	if Refused(err, http.StatusConflict) { // it is open
		return nil
	}
	return err
}
