package volumebackups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/base/lists"
	"devctl/internal/kinds/backups/nodejob"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/scheduler"
	"devctl/internal/kinds/services/containers"
	"devctl/units"
)

// Relay is a controller that passes jobs on to nodes.
type Relay struct{ kind.Controller }

// Routes returns its part of the API.
func (c Relay) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodPost, Path: api.PathVolumeJob, Role: api.Admin, Stream: true, Changes: changedByJob, Handle: c.postJob},
		{Method: http.MethodDelete, Path: api.PathVolume, Role: api.Operator, Changes: containers.NamedInQuery(containers.Volume), Handle: c.WithState(c.deleteVolume)},
		{Method: http.MethodGet, Path: api.PathBackupKey, Role: api.Admin, Handle: c.getKey},
	}
}

// changedByJob is the kind.Changes of postJob.
func changedByJob(r *http.Request) kind.Owned {
	job := containers.Peek[Job](r)
	names := lists.Map(job.Volumes, func(v backup.Volume) string { return v.Name })
	switch job.Step {
	case Snapshot, Fetch, Stage, List, Pick, Export, CheckVacant:
		return nil
	case Import, Discard:
		return newVolumes(names)
	}
	return containers.Volumes(names)
}

// newVolumes are volumes that the stack does not have on a job's node.
type newVolumes []string

// CheckChange implements kind.Owned.
func (names newVolumes) CheckChange(in api.Deployment, app string) error {
	for _, name := range names {
		if err := (containers.Data{Kind: containers.Volume, Name: name, New: true}).CheckChange(in, app); err != nil {
			return err
		}
	}
	return nil
}

func (c Relay) getKey(w http.ResponseWriter, r *http.Request) error {
	key, err := c.BackupKey(r.Context())
	if err != nil {
		return c.Unavailable(r.Context(), err)
	}
	return httpbody.OK(w, key)
}

func (c Relay) postJob(w http.ResponseWriter, r *http.Request) error {
	if err := httpbody.Unlimited(w); err != nil {
		return err
	}
	answer, err := c.Send(r.Context(), func() (io.ReadCloser, error) { return r.Body, nil })
	if err != nil {
		return &api.Error{Status: http.StatusConflict, Message: err.Error()}
	}
	httpbody.SendFile(w, r, answer, c.Log)
	return nil
}

// Send is a Sender. It adds what only the controllers know.
func (c Relay) Send(ctx context.Context, open func() (io.ReadCloser, error)) (io.ReadCloser, error) {
	body, err := open()
	if err != nil {
		return nil, err
	}
	defer body.Close()
	var job Job
	rest, err := nodejob.ReadLine(body, &job)
	if err != nil {
		return nil, err
	}
	if job.Step == Snapshot && len(job.Volumes) == 1 {
		if job.Gaps, err = c.awaitCopies(ctx, job.Node, job.Volumes[0].Name); err != nil {
			return nil, err
		}
	}
	if slices.Contains([]Step{Export, Import, Unpack, CheckVacant, Discard}, job.Step) {
		if err := c.awaitServer(ctx, job.Node); err != nil {
			return nil, err
		}
	}
	if job.Step == Swap || job.Step == Merge && job.Stops {
		return c.replaceReplicated(ctx, job, c.forward)
	}
	return c.forward(ctx, job, rest)
}

// forward sends a job to its node. rest is the data that follows it.
func (c Relay) forward(ctx context.Context, job Job, rest io.Reader) (io.ReadCloser, error) {
	s, err := c.Look(ctx)
	if err != nil {
		return nil, err
	}
	address, err := job.complete(s)
	if err == nil && job.Key == "" {
		job.Key, err = c.BackupKey(ctx)
	}
	if err != nil {
		return nil, err
	}
	data := func(w io.Writer) error {
		if _, err := io.Copy(w, rest); err != nil || !job.Step.readsBackup() || job.Saved {
			return err
		}
		if from := c.Backups(s.Deployment); from != nil {
			return backup.CopyVolume(ctx, w, from, job.Backup, job.Volumes[0].Name)
		}
		return backup.ErrNoPlace
	}
	answer, err := nodejob.Send(ctx, c.Nodes, address, api.VolumeBackupsPort, nodejob.Body(job, data))
	if err != nil {
		return nil, fmt.Errorf("send it to %s: %w", job.Node, err)
	}
	return answer, nil
}

// complete sets the disk and the users of a job, and returns the address of its node.
func (j *Job) complete(s kind.State) (address string, err error) {
	node, live := s.Node(j.Node)
	switch {
	case s.Deployment == nil || !On(*s.Deployment):
		return "", errors.New("the nodes cannot back up volumes yet: run `devctl up`")
	case !live:
		return "", fmt.Errorf("%s does not respond", j.Node)
	}
	j.Disk, j.Users = s.Deployment.Disks[j.Node].ID, nil
	for _, a := range s.Assignments {
		if a.Node != j.Node {
			continue
		}
		copies := slices.IndexFunc(j.Volumes, func(v backup.Volume) bool { return a.Unit == units.FolderName(v.Name) })
		if copies < 0 && !slices.ContainsFunc(j.Volumes, func(v backup.Volume) bool { return a.Instance.Mounts(v.Name) }) {
			continue
		}
		if copies >= 0 && (j.Step == Snapshot || j.Step == Export || j.Step == Pick || j.Step == Merge) {
			if report, _ := node.Folder(j.Volumes[copies].Name); !report.Complete {
				return "", fmt.Errorf("the copy on %s is not complete", j.Node)
			}
		}
		if copies >= 0 && (j.Step == Merge || j.Step == Stop) { // it carries the restored files to the other nodes
			continue
		}
		j.Users = append(j.Users, userOf(a, s.Deployment.Service(a.Service)))
	}

	switch j.Step {
	case Snapshot:
		j.addIdleServices(s.Deployment.Services)
		err = j.checkPresent(s)
	case Export:
		err = j.checkPresent(s)
		j.addIdleServices(s.Deployment.Services)
		for i := range j.Users {
			j.Users[i].Command = "" // all of them pause
		}
	case Import:
		err = cmp.Or(j.checkOpen(s), j.checkAbsent(s))
	case Discard:
		err = j.checkAbsent(s)
	case Swap, Merge: // the volume may have moved since the files were staged
		err = cmp.Or(j.checkOpen(s), j.checkPresent(s))
	case Fill:
		err = j.checkOpen(s)
	}
	return node.Address, cmp.Or(j.check(), err)
}

// checkOpen fails if a drop has closed one of the volumes.
func (j Job) checkOpen(s kind.State) error {
	for _, v := range j.Volumes {
		if err := kind.CheckOpen(s.Values, api.DropVolume.Named(v.Name)); err != nil && !isCopiedTo(s, v.Name, j.Node) {
			return err
		}
	}
	return nil
}

// checkPresent fails if a plain volume has left the job's node. It would look empty there.
func (j Job) checkPresent(s kind.State) error {
	for _, v := range j.Volumes {
		node, _ := api.SplitLocation(s.Volumes[v.Name])
		if node != "" && node != j.Node && s.Stored().Folders.Named(v.Name).Name == "" {
			return fmt.Errorf("volume %s has moved to %s", v.Name, node)
		}
	}
	return nil
}

// checkAbsent fails if the stack has one of the volumes on the present disk of the job's node.
func (j Job) checkAbsent(s kind.State) error {
	for _, v := range j.Volumes {
		node, _ := api.SplitLocation(s.Volumes[v.Name])
		if node == j.Node && !scheduler.IsLost(s.Deployment.With(s.Stored()), v.Name) && !isBeingDeleted(s, v.Name) {
			return fmt.Errorf("the stack has volume %s on %s", v.Name, j.Node)
		}
	}
	if len(j.Users) > 0 {
		return fmt.Errorf("%s uses the volume on %s", j.Users[0].Unit, j.Node)
	}
	return nil
}

// userOf describes the unit of a service. service is nil for the copy of a replicated folder.
func userOf(a api.Assignment, service *api.Service) user {
	if service == nil {
		return user{Unit: a.Unit, Writes: true}
	}

	u := user{Unit: a.Unit, Service: service.Name, Writes: writes(*service)}
	if !units.IsRun(a.Unit) && !service.Control.Stopped {
		u.Command = service.Labels[api.LabelBackupCommand]
		u.Timeout, _ = service.BackupTimeout() // devctl has refused a wrong one
	}
	return u
}

func writes(s api.Service) bool {
	return slices.ContainsFunc(s.Stored(), func(v api.Volume) bool { return !v.ReadOnly })
}

// addIdleServices adds what the assignments do not show: the runs that start before the pause, and the commands that cannot run.
func (j *Job) addIdleServices(all []api.Service) {
	j.OldDumps = nil
	for _, s := range mounting(all, j.Volumes) {
		j.Users = append(j.Users, user{Unit: units.RunName(s.Name, "*"), Service: s.Name, Writes: writes(s)})

		dumps := slices.ContainsFunc(j.Users, func(u user) bool { return u.Service == s.Name && u.hasCommand() })
		if s.Labels[api.LabelBackupCommand] != "" && !dumps {
			j.OldDumps = append(j.OldDumps, s.Name)
		}
	}
}

// mounting returns the services that mount one of the volumes, in any of their instances.
func mounting(all []api.Service, volumes []backup.Volume) []api.Service {
	isAmong := func(v api.Volume) bool {
		return slices.ContainsFunc(volumes, func(other backup.Volume) bool { return other.Name == v.Name })
	}
	return lists.Filter(all, func(s api.Service) bool {
		instances := append(api.VolumeUsers([]api.Service{s}), s)
		return slices.ContainsFunc(instances, func(i api.Service) bool { return slices.ContainsFunc(i.Stored(), isAmong) })
	})
}
