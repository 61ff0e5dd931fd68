package postgresservers

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/backup/wal"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
)

// delete deletes a server, once its archive has all commits.
func (k keeper) delete(w http.ResponseWriter, r *http.Request, now kind.State) error {
	name := r.URL.Query().Get("name")
	if err := checkUnused(now, name); err != nil {
		return err
	}
	all := Key.In(now.Values)
	one, found := lists.Find(all.All, func(s Server) bool { return s.Name == name }) // a request may be repeated
	if !found {
		_, err := all.Find(name)
		return err
	}

	return backups.Delete(k.Controller, w, r, now, backups.Deletion{
		DropSubject: api.DropPostgres.Named(name),
		Created:     one.Created,
		Worthless:   one.Deleted || one.Archive == api.NoArchive,
		Now: func() error {
			return DeleteSaved(r.Context(), k.Controller, api.Drop{DropSubject: api.DropPostgres.Named(name), Created: one.Created})
		},
	})
}

// checkUnused refuses a server that a service names.
func checkUnused(now kind.State, name string) error {
	if now.Deployment == nil {
		return nil
	}
	for _, service := range now.Deployment.Services {
		if server, _ := api.SplitPostgres(service.Postgres); server == name && name != "" {
			return kind.Refuse(http.StatusConflict, "Remove x-devctl.postgres from it, and run `devctl deploy`.", "service %s uses PostgreSQL server %s", service.Name, name)
		}
	}
	return nil
}

// Disconnect ends the sessions of clients at the primaries of closed servers.
func Disconnect(ctx context.Context, c kind.Controller, now kind.State, closed func(api.DropSubject) bool) (failures error) {
	for _, s := range Key.In(now.Values).All {
		if s.Deleted || s.Archive == api.NoArchive || !closed(api.DropPostgres.Named(s.Name)) {
			continue
		}
		if err := disconnect(ctx, c, now, s); err != nil {
			failures = errors.Join(failures, fmt.Errorf("ask PostgreSQL server %s: %w", s.Name, err))
		}
	}
	return failures
}

func disconnect(ctx context.Context, c kind.Controller, now kind.State, s Server) error {
	ctx, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	address, err := primaryAddress(ctx, c, now, s)
	if err != nil {
		return err
	}
	return s.admin().Disconnect(ctx, address)
}

// CheckOpen fails until the primaries of the selected servers take clients again.
func CheckOpen(ctx context.Context, c kind.Controller, now kind.State, opens func(api.DropSubject) bool) (failures error) {
	ctx, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	for _, s := range Key.In(now.Values).All {
		if s.Deleted || !opens(api.DropPostgres.Named(s.Name)) {
			continue
		}

		address, err := primaryAddress(ctx, c, now, s)
		if err != nil { // the next one starts with the new rules
			continue
		}
		if err := s.admin().CheckOpen(ctx, address); err != nil {
			failures = errors.Join(failures, fmt.Errorf("ask PostgreSQL server %s: %w", s.Name, err))
		}
	}
	return failures
}

// IsBlank reports whether a server has no tables.
func IsBlank(ctx context.Context, c kind.Controller, now kind.State, s Server) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, workTimeout)
	defer cancel()
	address, err := primaryAddress(ctx, c, now, s)
	if err != nil {
		return false, err
	}
	return s.admin().IsBlank(ctx, address)
}

// DeleteSaved marks the server of a drop as deleted. The leader then deletes its data.
func DeleteSaved(ctx context.Context, c kind.Controller, d api.Drop) error {
	var seen kind.State
	var deleted *Server
	err := change(ctx, c, func(now kind.State, all *List) error {
		seen = now
		deleted = nil
		if at := slices.IndexFunc(all.All, func(s Server) bool { return s.Name == d.Name && s.Created.Equal(d.Created) }); at >= 0 {
			deleted = &all.All[at]
			deleted.Deleted = true
		}
		return checkUnused(now, d.Name) // also since the request
	})
	if err != nil || deleted == nil {
		return err
	}

	if err := markDeleted(ctx, c, seen, *deleted); err != nil {
		c.Log.Warn("the backups do not know that a PostgreSQL server is deleted", "server", d.Name, "error", err)
	}
	return nil
}

// markDeleted notes in a server's archive that a user has deleted it, so that `recover` leaves it out.
func markDeleted(ctx context.Context, c kind.Controller, now kind.State, s Server) error {
	place := c.Backups(now.Deployment)
	if place == nil {
		return nil
	}
	key, err := c.BackupKey(ctx)
	if err != nil {
		return err
	}
	archive := wal.Archive{Server: s.Name, ID: s.Archive, KeyID: backup.StackID(key)}
	return place.AddEntry(ctx, wal.Entry{Archive: archive, Time: now.Time, Kind: wal.Deleted}, nil)
}
