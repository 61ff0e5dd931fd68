package redisbackups

import (
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

func (r shardSource) Archives(ctx context.Context) ([]kind.Archive, error) {
	s, err := r.Look(ctx)
	if err != nil || s.Deployment == nil {
		return nil, err
	}
	return r.Controller.Archives(*s.Deployment), nil
}

func (r shardSource) archive(ctx context.Context, name string) (kind.Archive, error) {
	all, err := r.Archives(ctx)
	if err != nil {
		return kind.Archive{}, r.Unavailable(ctx, err)
	}
	if at := slices.IndexFunc(all, func(a kind.Archive) bool { return a.Name == name }); at >= 0 {
		return all[at], nil
	}
	return kind.Archive{}, &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("the stack does not run %q", name), Hint: "Add it to the spec, and run `devctl up`."}
}

// OpenArchive returns a gzip file. It only gets its checksum if the kind has saved everything.
func (r shardSource) OpenArchive(ctx context.Context, name string) (io.ReadCloser, error) {
	a, err := r.archive(ctx, name)
	if err != nil {
		return nil, err
	}
	file, w := io.Pipe()
	go func() {
		packed := gzip.NewWriter(w)
		err := a.Save(ctx, r.Controller, packed)
		if err == nil {
			err = packed.Close()
		}
		w.CloseWithError(err)
	}()
	return file, nil
}

func (k keeper) getArchive(w http.ResponseWriter, r *http.Request) error {
	data, err := sourceOf(k.Controller).OpenArchive(r.Context(), r.URL.Query().Get("name"))
	if err == nil {
		httpbody.SendFile(w, r, data, k.Log)
	}
	return err
}

// postArchive restores an archive from the request, or from a backup that the controllers have.
func (k keeper) postArchive(w http.ResponseWriter, r *http.Request) error {
	ctx, query, file := r.Context(), r.URL.Query(), r.Body
	a, err := sourceOf(k.Controller).archive(ctx, query.Get("name"))
	if err != nil {
		return err
	}
	if query.Get("stored") == "true" {
		s, err := k.Look(ctx)
		if err != nil {
			return k.Unavailable(ctx, err)
		}
		if file, err = backup.OpenChecked(ctx, k.Backups(s.Deployment), query.Get("backup"), func(i backup.Info) int { return i.Archive(a.Name) }); err != nil {
			return err
		}
		defer file.Close()
	}
	data, err := gzip.NewReader(file)
	if err != nil {
		return &api.Error{Status: http.StatusBadRequest, Message: "cannot read the archive: " + err.Error()}
	}
	if err := a.Restore(ctx, k.Controller, data); err != nil {
		return err
	}
	httpbody.WriteJSON(w, http.StatusOK, struct{}{})
	return nil
}
