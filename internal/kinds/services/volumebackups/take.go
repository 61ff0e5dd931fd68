package volumebackups

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
)

const (
	// maxNeeds limits the backups that one restore reads.
	maxNeeds = 200
	// copyTimeout keeps a node that hangs from blocking all later backups.
	copyTimeout = 4 * time.Hour
)

// Taker adds volumes to a backup.
type Taker struct {
	Send       Sender
	Deployment api.Deployment    // with all that owns volumes
	Locations  map[string]string // of the volumes
	Saved      bool              // as in a Job
}

// Groups returns the existing volumes of services. Those that a service mounts together are in one group, and so on one node. Each
// replicated folder is a group.
func Groups(services []api.Service, locations map[string]string) (out [][]string) {
	for _, name := range api.FolderNames(services...) {
		if locations[name] != "" {
			out = append(out, []string{name})
		}
	}
	for _, s := range api.VolumeUsers(services) {
		var group []string
		for _, v := range s.Volumes {
			if locations[v.Name] != "" {
				group = append(group, v.Name)
			}
			if at := slices.IndexFunc(out, func(other []string) bool { return slices.Contains(other, v.Name) }); at >= 0 {
				group = append(group, out[at]...)
				out = slices.Delete(out, at, at+1)
			}
		}
		if slices.Sort(group); len(group) > 0 {
			out = append(out, slices.Compact(group))
		}
	}
	return out
}

// Add stores all volumes that have files, and notes those that are missing.
func (t Taker) Add(ctx context.Context, d *backup.Draft) error {
	last := t.base(ctx, d)
	for _, group := range t.groups(t.withoutLost(&d.Info)) {
		err := t.addGroup(ctx, d, last, group)
		if err == nil {
			continue
		}
		for _, name := range group {
			if _, file := d.Volume(name); file < 0 {
				d.MissPart(backup.VolumePart.Named(name), err)
			}
		}
	}
	return context.Cause(ctx)
}

// ReplacedInfix is in the names of the volumes that keep what a restore or an import has replaced. Backups leave them out.
const ReplacedInfix = ".replaced-"

// groups is Groups with one more for each volume that no service mounts any longer. It still has the only copy of its files.
func (t Taker) groups(locations map[string]string) [][]string {
	d := t.Deployment
	d.Volumes = locations
	out := Groups(d.OwnServices(), locations)
	mounted := slices.Concat(out...)
	for _, name := range d.ServiceVolumes() {
		if !slices.Contains(mounted, name) && !strings.Contains(name, ReplacedInfix) && !scheduler.IsLost(d, name) {
			out = append(out, []string{name})
		}
	}
	return out
}

// withoutLost returns the locations of the other volumes, and notes the lost ones as missing. They would look empty
// on the new disk, and their last copies would expire.
func (t Taker) withoutLost(info *backup.Info) map[string]string {
	d := t.Deployment
	d.Services = d.OwnServices()
	d.Volumes = t.Locations
	intact := maps.Clone(t.Locations)
	for _, l := range Losses(d) {
		info.MissPart(backup.VolumePart.Named(l.Volume), errors.New("it was on the old disk of "+l.Node))
		delete(intact, l.Volume)
	}
	return intact
}

// base returns the backup to build on. It is empty if a full copy is due, or if a file is lost or cut short. All volumes get their full copies
// together: otherwise each backup could need an older one, and none could ever be removed.
func (t Taker) base(ctx context.Context, d *backup.Draft) (none backup.Info) {
	last, err := d.To.Find(ctx, d.Last)
	if err != nil {
		return none
	}
	needs := []string{last.Name}
	for _, v := range last.Volumes {
		needs = append(needs, v.Needs...)
	}
	slices.Sort(needs)
	needs = slices.Compact(needs)
	// The full copy must outlast the wait for the next backup, and a day in which that one fails.
	if backup.ExpiresBefore(ctx, d.To, needs[0], d.Time.Add(t.Deployment.Backups.Every()).AddDate(0, 0, 1)) {
		return none
	}

	oldest := d.Time.AddDate(0, 0, -kind.Value[int](t.Deployment, fullSetting))
	for _, name := range needs {
		begun, err := backup.Begun(name)
		if err != nil || !begun.After(oldest) || begun.Before(d.Since) || !begun.Before(d.Time) || len(needs) > maxNeeds {
			return none
		}
	}

	for _, v := range last.Volumes {
		if err := backup.CheckSizes(ctx, d.To, last, backup.VolumePart.Named(v.Name)); err != nil {
			d.Damaged(err)
			return none
		}
	}
	return last
}

func (t Taker) addGroup(ctx context.Context, d *backup.Draft, last backup.Info, group []string) error {
	ctx, cancel := context.WithTimeout(ctx, copyTimeout)
	defer cancel()
	job := Job{Step: Snapshot, Saved: t.Saved}
	job.Node, _ = api.SplitLocation(t.Locations[group[0]])
	for _, name := range group {
		old, _ := last.Volume(name)
		job.Volumes = append(job.Volumes, backup.Volume{Name: name, Snapshot: old.Snapshot, KeyID: old.KeyID})
	}

	d.Step(t.describe(job.Volumes))
	r, rest, err := t.Send.open(ctx, job, nil)
	if err != nil {
		return err
	}
	_ = rest.Close() // there is nothing more
	for node, why := range r.Gaps {
		d.MissPart(backup.VolumePart.Named(group[0]+" on "+node), errors.New(why))
	}
	for _, name := range group {
		now, filled := r.Taken[name]
		if !filled {
			continue
		}
		v := backup.Volume{Name: name, Snapshot: now.Snapshot, KeyID: now.KeyID}
		job.Step, job.Volumes = Fetch, []backup.Volume{v}
		v.File, err = d.Write(ctx, d.To, func() (io.ReadCloser, error) {
			_, file, err := t.Send.open(ctx, job, nil)
			return file, err
		})
		if err != nil {
			return err
		}
		if old, _ := last.Volume(name); now.Incremental {
			v.Needs = append(slices.Clone(old.Needs), last.Name)
		}
		d.Volumes, d.OldDumps = append(d.Volumes, v), lists.Union(d.OldDumps, r.OldDumps)
	}
	return nil
}

// describe names a group of volumes for the status, with the commands that may hang.
func (t Taker) describe(group []backup.Volume) string {
	text := "volume " + strings.Join(lists.Map(group, func(v backup.Volume) string { return v.Name }), ", ")
	for _, s := range mounting(t.Deployment.Services, group) {
		if s.Labels[api.LabelBackupCommand] != "" {
			text += ", with the " + api.LabelBackupCommand + " of " + s.Name
		}
	}
	return text
}
