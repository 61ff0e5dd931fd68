package volumebackups

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/backups"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/kinds/services/containers"
	"devctl/units"
)

// deleteVolume starts the drop of a volume.
func (c Relay) deleteVolume(w http.ResponseWriter, r *http.Request, s kind.State) error {
	name := r.URL.Query().Get("name")
	if s.Deployment == nil || s.Volumes[name] == "" {
		return kind.Refuse(http.StatusNotFound, "`devctl volume list` shows the volumes.", "there is no volume %.80q", name)
	}
	if err := checkUnused(s, name); err != nil {
		return err
	}

	d := s.Deployment.With(s.Stored())
	if d.InDatabase(name) && !backups.SkipsBackup(r) {
		return kind.Refuse(http.StatusFailedDependency, "", "it belongs to a database server, and backups leave out its files")
	}
	return backups.Delete(c.Controller, w, r, s, backups.Deletion{
		DropSubject: api.DropVolume.Named(name),
		Worthless:   scheduler.IsLost(d, name) || !slices.Contains(d.ServiceVolumes(), name),
		Replaced:    strings.Contains(name, containers.ReplacedInfix),
	})
}

// checkUnused refuses a volume that a service mounts. A lost one may go, and so may a half-filled one of a stopped
// service. They then get an empty one.
func checkUnused(s kind.State, name string) error {
	const hint = "Remove it from the Compose file, and run `devctl deploy`."
	d := s.Deployment.With(s.Stored())
	switch {
	case slices.Contains(api.FolderNames(d.Services...), name):
		return kind.Refuse(http.StatusConflict, hint, "volume %s is in use", name)
	case d.Folders.Named(name).Name != "":
		return kind.Refuse(http.StatusConflict, "Try again in a moment.", "volume %s still has copies on other nodes", name)
	case scheduler.IsLost(d, name) && !d.InDatabase(name):
		return nil
	}

	for _, a := range s.Assignments {
		if a.Instance.Mounts(name) {
			return kind.Refuse(http.StatusConflict, hint, "volume %s is in use by %s", name, a.Service)
		}
	}
	for _, service := range api.VolumeUsers(d.Services) {
		beginsAgain := service.Control.Stopped && s.HalfFilled(name)
		if !beginsAgain && scheduler.Mounts(service.Volumes, name) {
			return kind.Refuse(http.StatusConflict, hint, "volume %s is in use by %s", name, service.Name)
		}
	}
	return nil
}

// endCommands removes the containers of `devctl run` that mount closed volumes. They have no unit that could stop.
func endCommands(ctx context.Context, c kind.Controller, s kind.State, closed func(api.DropSubject) bool) (failures error) {
	if !On(*s.Deployment) {
		return nil
	}

	for node, names := range closedVolumes(s, closed) {
		if err := Sender(Relay{c}.Send).Run(ctx, NewJob(Evict, node, names...), nil); err != nil {
			failures = errors.Join(failures, fmt.Errorf("end the commands that use volumes: %w", err))
		}
	}
	return failures
}

// closedVolumes returns the closed volumes of services, by the nodes that have a copy.
func closedVolumes(s kind.State, closed func(api.DropSubject) bool) map[string][]string {
	facts := s.Stored()
	out := map[string][]string{}
	for _, name := range facts.ServiceVolumes() {
		if !closed(api.DropVolume.Named(name)) {
			continue
		}

		home, _ := api.SplitLocation(s.Volumes[name])
		out[home] = append(out[home], name)
		for _, a := range s.Assignments {
			if a.Unit == units.FolderName(name) && a.Node != home {
				out[a.Node] = append(out[a.Node], name)
			}
		}
	}
	return out
}

// saveOnly adds the volumes of a drop to a backup.
func saveOnly(ctx context.Context, c kind.Controller, d *backup.Draft, drop api.Drop) error {
	t, err := takerOn(ctx, c)
	if err != nil {
		return err
	}
	for _, volume := range drop.Subjects() {
		(&adder{Taker: t, draft: d}).add(ctx, []string{volume.Name})
	}
	return nil
}

// deleteSaved deletes the files of a volume, and then forgets it. A node that is gone must not keep it in the stack.
func deleteSaved(ctx context.Context, l kind.Leader, d api.Drop) error {
	s, err := l.Look(ctx)
	if err != nil || s.Volumes[d.Name] == "" {
		return err
	}
	if err := checkUnused(s, d.Name); err != nil { // since the request
		return err
	}

	node, _ := api.SplitLocation(s.Volumes[d.Name])
	if s.Live(node) && !scheduler.IsLost(s.Deployment.With(s.Stored()), d.Name) {
		if err := Sender(Relay{l.Controller}.Send).Run(ctx, NewJob(Discard, node, d.Name), nil); err != nil {
			return fmt.Errorf("delete its files: %w", err)
		}
	}
	return l.ForgetVolume(ctx, d.Name)
}

// isBeingDeleted reports whether the drop of a volume has reached its last step.
func isBeingDeleted(s kind.State, name string) bool {
	return slices.ContainsFunc(kind.Backups.In(s.Values).Drops, func(d api.Drop) bool {
		return d.DropSubject == api.DropVolume.Named(name) && d.Step == api.DropDeleting
	})
}
