package volumebackups

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/kinds/services/containers"
)

// maxNeeds limits the backups that one restore reads.
const maxNeeds = 200

// Taker adds volumes to a backup.
type Taker struct {
	Send      Sender
	Target    api.Target        // with all that owns volumes
	Locations map[string]string // of the volumes
	Saved     bool              // as in a Job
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
	a := &adder{Taker: t, draft: d, last: t.base(ctx, d)}

	var plain [][]string
	var dumping sync.WaitGroup // a command may hang, so no other group waits for it
	for _, group := range t.groups(t.withoutLost(&d.Info)) {
		if len(t.dumpers(group)) == 0 {
			plain = append(plain, group)
			continue
		}
		dumping.Go(func() { a.add(ctx, group) })
	}

	for _, group := range plain {
		a.add(ctx, group)
	}
	dumping.Wait()
	return context.Cause(ctx)
}

// groups is Groups with one more for each volume that no service mounts any longer. It still has the only copy of its files.
func (t Taker) groups(locations map[string]string) [][]string {
	d := t.Target
	d.Volumes = locations
	out := Groups(d.OwnServices(), locations)
	mounted := slices.Concat(out...)
	for _, name := range d.ServiceVolumes() {
		if !slices.Contains(mounted, name) && !strings.Contains(name, containers.ReplacedInfix) && !scheduler.IsLost(d, name) {
			out = append(out, []string{name})
		}
	}
	return out
}

// withoutLost returns the locations of the other volumes, and notes the lost ones as missing. They would look empty
// on the new disk, and their last copies would expire.
func (t Taker) withoutLost(info *backup.Info) map[string]string {
	d := t.Target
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
	if t.fullIsDue(ctx, d, needs) {
		return none
	}

	for _, v := range last.Volumes {
		if err := backup.CheckSizes(ctx, d.To, last, backup.VolumePart.Named(v.Name)); err != nil {
			d.Damaged(err)
			return none
		}
	}
	return last
}

// fullIsDue reports whether the sorted backups are too old or too many to build on. The first backup of a night looks
// a day ahead, so that no full copy is due in between.
func (t Taker) fullIsDue(ctx context.Context, d *backup.Draft, needs []string) bool {
	until, every := cmp.Or(d.NextNight, d.Time), t.Target.Backups.Every()
	coming := 0
	if every > 0 {
		coming = int(until.Sub(d.Time) / every)
	}
	// The full copy must outlast the wait for the next backup, and a day in which that one fails.
	if len(needs)+coming > maxNeeds || backup.ExpiresBefore(ctx, d.To, needs[0], until.Add(every).AddDate(0, 0, 1)) {
		return true
	}

	return slices.ContainsFunc(needs, func(name string) bool {
		begun, err := backup.Begun(name)
		due := begun.AddDate(0, 0, FullEveryDays(t.Target.Deployment))
		isOld := !due.After(d.Time) || due.Before(d.NextNight)
		return err != nil || isOld || begun.Before(d.Since) || !begun.Before(d.Time)
	})
}
