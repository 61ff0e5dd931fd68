package state

import (
	"slices"
	"time"

	"devctl/api"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
)

// Databases has an entry for each volume on which a service has run a well-known database. The volumes that each
// instance has for itself share the entry of the first one.
type Databases map[string]Database

// Database is what has last opened the files in a volume. It stays as long as the volume, also without the service.
type Database struct {
	Service   string            `json:"service"`
	Image     kinds.EngineImage `json:"image"`
	Passwords map[string]string `json:"passwords,omitempty"` // hashes, by variable
	Hostname  string            `json:"hostname,omitempty"`  // if the engine cares
	Directory string            `json:"directory,omitempty"` // of the files, relative to the volume; empty if it is unknown
	// FirstStarts are the volumes that were created for the database, and that it has not finished filling.
	FirstStarts map[string]FirstStart `json:"firstStarts,omitempty"`
	// Served is set once it has worked. Until then, there is no data to protect.
	Served bool `json:"served,omitempty"`
	// Upgrading is set until Image has worked, after another one.
	Upgrading bool                 `json:"upgrading,omitempty"`
	Former    []FormerImage        `json:"former,omitempty"` // the oldest first
	Allowed   []api.DatabaseChange `json:"allowed,omitempty"`
	// Asked is when the backup has begun for which a new image waits. Problem says why that image must not start.
	Asked   time.Time `json:"asked,omitzero"`
	Problem string    `json:"problem,omitempty"`
}

// FirstStart is the time in which a database runs its init scripts. Its image takes any volume with files for complete, so
// the container that has written the first one must also take clients.
type FirstStart struct {
	Started time.Time `json:"started,omitzero"` // of that container
	// CutShort says how it has ended before that.
	CutShort string `json:"cutShort,omitempty"`
}

// FormerImage is one that a newer image has replaced.
type FormerImage struct {
	kinds.EngineImage
	Backup string `json:"backup,omitempty"` // with the last files of this image
}

// Allows reports whether a user has allowed a change.
func (d Database) Allows(change api.DatabaseChange) bool { return slices.Contains(d.Allowed, change) }

// FormerIndex returns where an image is among the Former ones, or -1. A tag counts too, because it may have moved since.
func (d Database) FormerIndex(image kinds.EngineImage) int {
	if image.Same(d.Image) {
		return -1
	}
	for i, former := range slices.Backward(d.Former) {
		sameTag := image.Name != "" && image.Name == former.Name && image.Name != d.Image.Name
		if sameTag || former.Same(image) {
			return i
		}
	}
	return -1
}

// DatabasesOf returns the entries that a service has used last.
func (s State) DatabasesOf(service string) (all []Database) {
	for _, d := range s.Databases {
		if d.Service == service {
			all = append(all, d)
		}
	}
	return all
}

// HalfFilled reports whether the first start on a volume was cut short.
func (s State) HalfFilled(volume string) bool {
	for _, d := range s.Databases {
		if d.FirstStarts[volume].CutShort != "" {
			return true
		}
	}
	return false
}

// FirstStartOf returns the unfinished first start on a volume of an instance. One that was cut short comes first.
func (s State) FirstStartOf(a api.Assignment) (volume string, first FirstStart, found bool) {
	if a.Instance == nil || a.Instance.Setup == nil {
		return "", FirstStart{}, false
	}
	for _, d := range s.DatabasesOf(a.Service) {
		for _, name := range a.Instance.Setup.Volumes {
			if one, unfinished := d.FirstStarts[name]; unfinished && first.CutShort == "" {
				volume, first, found = name, one, true
			}
		}
	}
	return volume, first, found
}

// Fills reports whether an instance of a service runs the init scripts of a database. One that only crashes does not.
func (s State) Fills(service string) bool {
	return slices.ContainsFunc(s.Assignments, func(a api.Assignment) bool {
		if a.Service != service {
			return false
		}
		_, first, found := s.FirstStartOf(a)
		unit := s.Units[a.Node][a.Unit]
		begins := unit.Hash == a.Hash && !unit.Failed() && unit.Crashes == 0
		return found && first.CutShort == "" && (begins || !first.Started.IsZero())
	})
}

// Prepares reports whether a database has yet to take clients on a new volume, or with a new image. It may seem ready meanwhile.
func (s State) Prepares(a api.Assignment) bool {
	_, _, isNew := s.FirstStartOf(a)
	unit := s.Units[a.Node][a.Unit]
	boots := unit.Setup.Busy || unit.Sub == api.SubClosed && unit.Cause == "" // with a cause, its agent has waited already
	return isNew || boots && s.Upgrades(a.Service)
}

// Restores reports whether an operation keeps clients away from data that they get back.
func (s State) Restores() bool {
	backups := kind.Backups.In(s.Values)
	migrates := slices.ContainsFunc(s.Runs.Pauses, func(p api.Pause) bool { return !p.Failed })
	return migrates || backups.Restore.Running() || slices.ContainsFunc(backups.Drops, func(d api.Drop) bool { return d.Restore && d.Closes() })
}

// Suspended returns the services that a pause, or an operation on one of their volumes, keeps stopped.
func (s State) Suspended() []string {
	names := s.Paused()
	facts := kind.Complete(api.StackFacts{}, s.Values)
	if s.Deployment == nil || len(facts.Closed) == 0 {
		return names
	}

	for _, one := range api.VolumeUsers(s.WithEnvironments().Deployment.Services) {
		if slices.ContainsFunc(one.Volumes, func(v api.Volume) bool { return facts.ClosesVolume(v.Name) }) {
			names = append(names, one.Name)
		}
	}
	return names
}

// Upgrades reports whether a service has started a new image on the files of a database, and has not worked since.
func (s State) Upgrades(service string) bool {
	return slices.ContainsFunc(s.DatabasesOf(service), func(d Database) bool { return d.Upgrading })
}

// Resumes reports whether a stopped service starts with the deployment of an older image. It was stopped for a restore,
// and its clients would fail without it.
func (s State) Resumes(service string) bool {
	return slices.ContainsFunc(s.DatabasesOf(service), func(d Database) bool { return d.Allows(api.OlderImage) })
}
