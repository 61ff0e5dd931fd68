package volumebackups

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
)

// copyTimeout keeps a node that hangs from blocking all later backups.
const copyTimeout = 4 * time.Hour

// adder adds groups of volumes to one backup. Several can take their snapshots at the same time.
type adder struct {
	Taker
	last backup.Info // the backup to build on

	writing sync.Mutex // the files of a draft are numbered
	draft   *backup.Draft

	reporting sync.Mutex
	steps     []string
}

// add stores the volumes of a group, and notes those that are missing.
func (a *adder) add(ctx context.Context, group []string) {
	defer a.report(a.describe(group))()
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()

	job := Job{Step: Snapshot, Saved: a.Saved}
	job.Node, _ = api.SplitLocation(a.Locations[group[0]])
	for _, name := range group {
		old, _ := a.last.Volume(name)
		job.Volumes = append(job.Volumes, backup.Volume{Name: name, Snapshot: old.Snapshot, KeyID: old.KeyID})
	}
	r, rest, err := a.Send.open(ctx, job, nil)

	a.writing.Lock()
	defer a.writing.Unlock()
	if err == nil {
		_ = rest.Close() // there is nothing more
		err = a.fetch(ctx, job, r)
	}

	for _, name := range group {
		if _, file := a.draft.Volume(name); err != nil && file < 0 {
			a.draft.MissPart(backup.VolumePart.Named(name), err)
		}
	}
}

// fetch stores the files of the snapshots that a job has taken.
func (a *adder) fetch(ctx context.Context, snapshot Job, r result) error {
	d := a.draft
	for node, why := range r.Gaps {
		d.MissPart(backup.VolumePart.Named(snapshot.Volumes[0].Name+" on "+node), errors.New(why))
	}

	for _, asked := range snapshot.Volumes {
		now, filled := r.Taken[asked.Name]
		if !filled {
			continue
		}

		v := backup.Volume{Name: asked.Name, Snapshot: now.Snapshot, KeyID: now.KeyID}
		job := Job{Step: Fetch, Node: snapshot.Node, Saved: a.Saved, Volumes: []backup.Volume{v}}
		var err error
		v.File, err = d.Write(ctx, d.To, func() (io.ReadCloser, error) {
			_, file, err := a.Send.open(ctx, job, nil)
			return file, err
		})
		if err != nil {
			return err
		}

		if old, _ := a.last.Volume(v.Name); now.Incremental {
			v.Needs = append(slices.Clone(old.Needs), a.last.Name)
		}
		d.Volumes = append(d.Volumes, v)
		d.OldDumps = lists.Union(d.OldDumps, r.OldDumps)
	}
	return nil
}

// report adds a step to the status, until the caller calls done.
func (a *adder) report(step string) (done func()) {
	a.reporting.Lock()
	defer a.reporting.Unlock()
	a.steps = append(a.steps, step)
	a.draft.Step(strings.Join(a.steps, "; "))

	return func() {
		a.reporting.Lock()
		defer a.reporting.Unlock()
		a.steps = lists.Without(a.steps, []string{step})
		a.draft.Step(strings.Join(a.steps, "; "))
	}
}

// describe names a group of volumes for the status, with the commands that may hang.
func (t Taker) describe(group []string) string {
	text := "volume " + strings.Join(group, ", ")
	for _, s := range t.dumpers(group) {
		text += ", with the " + api.LabelBackupCommand + " of " + s.Name
	}
	return text
}

// dumpers returns the services that mount a volume of the group, and have a backup command.
func (t Taker) dumpers(group []string) []api.Service {
	volumes := lists.Map(group, func(name string) backup.Volume { return backup.Volume{Name: name} })
	return lists.Filter(mounting(t.Target.Services, volumes), func(s api.Service) bool {
		return s.Labels[api.LabelBackupCommand] != ""
	})
}
