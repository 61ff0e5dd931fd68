package backup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"
)

// Renew stores parts of a backup again, for a place that deletes files by their age. The new backup is one millisecond
// younger, so it keeps the age of its data. It lacks all other parts, and needs no other backup.
func Renew(ctx context.Context, place Place, name string, parts []Part) (Info, error) {
	old, err := place.Find(ctx, name)
	if err != nil {
		return Info{}, err
	}
	d, err := NewDraft(place, Name(old.Time.Add(time.Millisecond)))
	if err != nil {
		return Info{}, err
	}
	if done, err := place.Find(ctx, d.Name); err == nil {
		return done, nil
	}
	d.Secrets = old.Secrets
	d.Missing = maps.Clone(old.Missing)
	d.OldDumps = old.OldDumps
	for _, p := range old.Parts() {
		if !slices.Contains(parts, p) || p.Kind.Continuous() {
			d.MissPart(p, errors.New("this backup only preserves other parts of "+name))
		} else if err := d.copyPart(ctx, old, p); err != nil {
			return Info{}, fmt.Errorf("copy the %s from backup %s: %w", p, name, err)
		}
	}
	if d.Empty() {
		return Info{}, ErrNoFile
	}
	err = d.Finish(ctx)
	return d.Info, err
}

// copyPart adds a part of another backup in the same place.
func (d *Draft) copyPart(ctx context.Context, old Info, p Part) (err error) {
	if p.Kind == VolumePart {
		v, _ := old.Volume(p.Name)
		v.Needs = nil
		v.File, err = d.writeFrom(ctx, func(w io.Writer) error { return CopyVolume(ctx, w, d.To, old.Name, p.Name) })
		d.Volumes = append(d.Volumes, v)
		return err
	}
	for _, number := range old.FilesOf(p) {
		copied, err := d.Write(ctx, d.To, func() (io.ReadCloser, error) { return d.To.Open(ctx, old, number) })
		if err != nil {
			return err
		}
		file := old.Files()[number]
		if copied.SHA256 != file.SHA256 {
			return fmt.Errorf("%s is damaged", FileName(number))
		}
		file.Try = copied.Try
		switch p.Kind {
		case ClusterPart:
			d.Shards = append(d.Shards, file)
		case ServerPart:
			server, _ := old.Server(p.Name)
			d.Servers = append(d.Servers, Server{server.SavedServer, file})
		case ArchivePart:
			d.Archives = append(d.Archives, Archive{p.Name, file})
		}
	}
	return nil
}
