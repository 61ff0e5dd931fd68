package postgresbackups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/postgres/postgresservers"
)

// refuse turns an error into an answer that the client does not retry.
func refuse(err error) error {
	if refusal, is := errors.AsType[*api.Error](err); is {
		return refusal
	} else if err != nil {
		return &api.Error{Status: http.StatusConflict, Message: err.Error()}
	}
	return nil
}

// look returns the latest state, and a server in it.
func (k keeper) look(ctx context.Context, name string) (kind.State, postgresservers.Server, error) {
	s, err := k.Look(ctx)
	if err != nil {
		return s, postgresservers.Server{}, k.Unavailable(ctx, err)
	}
	one, found := find(s, name)
	if !found {
		err = &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("no PostgreSQL server %.80q runs", name), Hint: "`devctl postgres list` shows the servers."}
	}
	return s, one, err
}

func (k keeper) getRanges(w http.ResponseWriter, r *http.Request, s kind.State) error {
	place := k.Backups(s.Deployment)
	if place == nil {
		return backup.ErrNoPlace
	}
	all, err := place.Entries(r.Context(), r.URL.Query().Get("name"))
	if err == nil {
		httpbody.WriteJSON(w, http.StatusOK, append([]api.PostgresRange{}, wal.Ranges(all)...))
	}
	return refuse(err)
}

func (k keeper) getUnlogged(w http.ResponseWriter, r *http.Request) error {
	s, one, err := k.look(r.Context(), r.URL.Query().Get("name"))
	if err != nil {
		return err
	}
	tables, err := postgresservers.UnloggedTables(r.Context(), k.Controller, s, one)
	if err != nil {
		return refuse(err)
	}
	return httpbody.OK(w, append([]string{}, tables...))
}

func (k keeper) mark(ctx context.Context, name string) (time.Time, error) {
	s, one, err := k.look(ctx, name)
	if err != nil {
		return time.Time{}, err
	}
	return mark(ctx, k.Controller, s, one)
}

func (k keeper) postMark(w http.ResponseWriter, r *http.Request) error {
	at, err := k.mark(r.Context(), r.URL.Query().Get("name"))
	if err == nil {
		httpbody.WriteJSON(w, http.StatusOK, at)
	}
	return refuse(err)
}

// getBase streams a base backup that devctl stores itself.
func (k keeper) getBase(w http.ResponseWriter, r *http.Request) error {
	s, one, err := k.look(r.Context(), r.URL.Query().Get("name"))
	if err != nil {
		return err
	}
	if err := httpbody.Unlimited(w); err != nil {
		return err
	}
	return refuse(onPrimary(r.Context(), k.Controller, s, one, takeBase, func(taken result, data io.Reader) error {
		httpbody.SendFile(w, r, nodejob.Body(newHandover(one, taken.File), func(w io.Writer) error {
			_, err := io.Copy(w, data)
			return err
		}), k.Log)
		return nil
	}))
}
