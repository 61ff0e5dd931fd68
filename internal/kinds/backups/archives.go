package backups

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

// Archives adds the files that kinds declare.
var Archives = kind.BackupSource{
	Save: func(ctx context.Context, c kind.Controller, d *backup.Draft) error {
		all, err := archivesOf(ctx, c)
		addArchives(ctx, d, all, func(name string) (io.ReadCloser, error) { return openArchive(ctx, c, name) })
		return err
	},
	Download: func(ctx context.Context, c kind.BackupClient, d *backup.Draft) error {
		addArchives(ctx, d, c.Archives, func(name string) (io.ReadCloser, error) { return c.Archive(ctx, name) })
		return nil
	},
}

func addArchives(ctx context.Context, d *backup.Draft, all []kind.Archive, open func(string) (io.ReadCloser, error)) {
	for _, a := range all {
		file, err := d.WriteEncrypted(ctx, func() (io.ReadCloser, error) { return open(a.Name) })
		if err != nil {
			d.MissPart(backup.ArchivePart.Named(a.Name), err)
			continue
		}
		d.Archives = append(d.Archives, backup.Archive{Name: a.Name, File: file})
	}
}

func archivesOf(ctx context.Context, c kind.Controller) ([]kind.Archive, error) {
	s, err := c.Look(ctx)
	if err != nil || s.Deployment == nil {
		return nil, err
	}
	return c.Archives(*s.Deployment), nil
}

func findArchive(ctx context.Context, c kind.Controller, name string) (kind.Archive, error) {
	all, err := archivesOf(ctx, c)
	if err != nil {
		return kind.Archive{}, c.Unavailable(ctx, err)
	}
	if at := slices.IndexFunc(all, func(a kind.Archive) bool { return a.Name == name }); at >= 0 {
		return all[at], nil
	}
	return kind.Archive{}, &api.Error{Status: http.StatusNotFound, Message: fmt.Sprintf("the stack does not run %q", name), Hint: "Add it to the spec, and run `devctl up`."}
}

// openArchive returns a gzip file. It only gets its checksum if the kind has saved everything.
func openArchive(ctx context.Context, c kind.Controller, name string) (io.ReadCloser, error) {
	a, err := findArchive(ctx, c, name)
	if err != nil {
		return nil, err
	}
	file, w := io.Pipe()
	go func() {
		packed := gzip.NewWriter(w)
		err := a.Save(ctx, c, packed)
		if err == nil {
			err = packed.Close()
		}
		w.CloseWithError(err)
	}()
	return file, nil
}

func (k keeper) getArchive(w http.ResponseWriter, r *http.Request) error {
	data, err := openArchive(r.Context(), k.Controller, r.URL.Query().Get("name"))
	if err == nil {
		httpbody.SendFile(w, r, data, k.Log)
	}
	return err
}

// postArchive restores an archive from the request, or from a backup that the controllers have.
func (k keeper) postArchive(w http.ResponseWriter, r *http.Request) error {
	ctx, query, file := r.Context(), r.URL.Query(), r.Body
	a, err := findArchive(ctx, k.Controller, query.Get("name"))
	if err != nil {
		return err
	}
	if query.Get("stored") == "true" {
		s, err := k.Look(ctx)
		if err != nil {
			return k.Unavailable(ctx, err)
		}
		part := backup.ArchivePart.Named(a.Name)
		open, err := backup.CheckStored(ctx, k.Backups(s.Deployment), query.Get("backup"), part, k.BackupKeys(ctx))
		if err == nil {
			file, err = open(0)
		}
		if err != nil {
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
	return httpbody.OK(w, struct{}{})
}
