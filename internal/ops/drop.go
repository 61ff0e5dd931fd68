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
	if !req.NoBackup {
		_, err := Ask(ctx, s.API.Drops)
		if Refused(err, http.StatusNotFound) { // they would delete at once
			return api.Drop{}, &DropError{"the controllers are too old to stop writers first, and `devctl up` upgrades them"}
		}
		if err != nil {
			return api.Drop{}, err
		}
	}

	drop, err := s.API.Drop(ctx, req)
	if Refused(err, http.StatusNotImplemented) {
		return drop, &DropError{err.Error()}
	}
	if err != nil || req.NoBackup || drop.Step == api.DropDone {
		return drop, err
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

// DropServer is Drop for a database server. command deletes it.
func (s Stack) DropServer(ctx context.Context, server api.DropSubject, noBackup bool, command string) error {
	drop, err := s.Drop(ctx, api.DropRequest{DropSubject: server, NoBackup: noBackup}, server.Title())
	switch {
	case errors.As(err, new(*DropError)):
		err = fmt.Errorf("nothing was deleted, because %s cannot be backed up first: %w", server.Title(), err)
		return WithNext(err, "%s deletes the data anyway", command+" --no-backup")
	case ctx.Err() != nil && drop.Step != "":
		return WithNext(ctx.Err(), "the controllers continue, and %s keeps the server", "backup cancel")
	}
	return err
}
