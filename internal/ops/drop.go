package ops

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
)

// dropPoll is the time between two questions about a drop.
const dropPoll = 250 * time.Millisecond

var dropWaits = map[api.DropStep]string{
	api.DropClosing:  "its writers to stop",
	api.DropSaving:   "the data to be copied",
	api.DropChecking: "the copy to be checked",
	api.DropDeleting: "the leading controller",
}

// DropError is why the controllers have kept data that they should delete. Its writers continue.
type DropError struct{ Problem string }

func (e *DropError) Error() string { return e.Problem }

// Drop lets the controllers stop the writers of some data, save it, check the copy, and delete it. It waits until they
// have done so, or ctx ends. name is what the user calls the data.
func (s Stack) Drop(ctx context.Context, req api.DropRequest, name string) (api.Drop, error) {
	drop, err := s.API.Drop(ctx, req)
	if Refused(err, http.StatusNotImplemented) || Refused(err, http.StatusFailedDependency) {
		return drop, &DropError{err.Error()}
	}
	if err != nil || drop.Step == api.DropDone || req.NoBackup && req.Kind != api.DropVolume {
		return drop, err
	}
	if drop.Step == api.DropDeleting { // it has nothing to save
		return s.followDrop(ctx, drop)
	}

	s.Show.Start("Backing up " + name)
	if drop, err = s.followDrop(ctx, drop); err != nil {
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

// followDrop waits for the end of a drop, also through the election of another leader.
func (s Stack) followDrop(ctx context.Context, drop api.Drop) (api.Drop, error) {
	for drop.Running() {
		s.Show.Wait(dropWaits[drop.Step])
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
		return drop, &DropError{drop.Problem}
	}
	return drop, nil
}

// Delete is Drop for a server or a volume. command deletes it.
func (s Stack) Delete(ctx context.Context, what api.DropSubject, noBackup bool, command string) (api.Drop, error) {
	drop, err := s.Drop(ctx, api.DropRequest{DropSubject: what, NoBackup: noBackup}, what.Title())
	switch {
	case errors.As(err, new(*DropError)) && noBackup:
		return drop, fmt.Errorf("delete %s: %w", what.Title(), err)
	case errors.As(err, new(*DropError)):
		err = fmt.Errorf("nothing was deleted, because %s cannot be backed up first: %w", what.Title(), err)
		return drop, WithNext(err, "%s deletes the data anyway", command+" --no-backup")
	case ctx.Err() != nil && drop.Step != "":
		return drop, WithNext(ctx.Err(), "the controllers continue, and %s keeps the data", "backup cancel")
	}
	return drop, err
}

// Reopen starts the services of a closed stack again, and opens its databases. It also works after ctx has ended.
func (s Stack) Reopen(ctx context.Context) error {
	_, err := Ask(context.WithoutCancel(ctx), s.API.CancelBackup)
	if Refused(err, http.StatusConflict) { // it is open
		return nil
	}
	return err
}
