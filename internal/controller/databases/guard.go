package databases

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/history"
	"devctl/internal/controller/state"
	"devctl/internal/controller/store"
	"devctl/internal/etcd/discovery"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/internal/planner"
	"devctl/units"
)

// maxFormer is how many images of a volume are remembered.
const maxFormer = 2 * history.MaxReleases

// Guard stands between the planner and the assignments.
type Guard struct {
	*store.Term
	// HasBackups reports whether a deployment has a place for them.
	HasBackups func(*api.Deployment) bool
}

// Admit returns those of the due operations that may run, and records what they start. It updates cluster.
// After an error, these are all that start no database.
func (g Guard) Admit(
	ctx context.Context, cluster *state.State, observed planner.Observed, due []planner.Operation,
) ([]planner.Operation, error) {
	p := pass{Guard: g, cluster: *cluster, records: state.Databases{}}
	p.servers = kinds.DatabaseServers(cluster.WithEnvironments().Deployment.Services)
	maps.Copy(p.records, cluster.Databases)
	others := lists.Filter(due, func(op planner.Operation) bool { return len(p.startedBy(op)) == 0 })
	if err := p.refresh(ctx, observed); err != nil {
		return others, err
	}

	var admitted []planner.Operation
	for _, op := range due {
		mayRun, err := p.admit(ctx, op)
		if err != nil {
			return others, err
		}
		if mayRun {
			admitted = append(admitted, op)
		}
	}

	if stored, err := p.store(ctx); !stored { // a user may just have allowed something, and the next pass sees that
		return others, err
	}
	cluster.Databases = p.records
	return admitted, nil
}

// pass is one call of Admit.
type pass struct {
	Guard
	cluster state.State
	servers []kinds.DatabaseServer
	records state.Databases
}

// refresh brings the records up to date with the volumes and the services.
func (p *pass) refresh(ctx context.Context, observed planner.Observed) error {
	maps.DeleteFunc(p.records, func(volume string, _ state.Database) bool { return p.cluster.Volumes[volume] == "" })
	if err := p.adopt(ctx); err != nil {
		return err
	}

	for volume, d := range p.records {
		d = followFirstStarts(p.cluster, d)
		server, used := lists.Find(p.servers, func(s kinds.DatabaseServer) bool { return s.Volume.Name == volume })
		isCurrent := used && d.Image.Same(kinds.EngineImageOf(server.Service))
		if !used || isCurrent || server.Service.Control.Stopped { // no new image waits
			d.Asked = time.Time{}
			d.Problem = ""
		}
		if isCurrent && (!d.Served || d.Upgrading) && p.serves(server.Service.Name, observed) {
			d.Served = true
			d.Upgrading = false
		}
		p.records[volume] = d
	}
	return nil
}

// serves reports whether a database has opened its files, and takes clients.
func (p *pass) serves(service string, observed planner.Observed) bool {
	prepares := func(a api.Assignment) bool {
		unit := p.cluster.Units[a.Node][a.Unit]
		return a.Service == service && (p.cluster.Prepares(a) || unit.Setup.Busy || unit.Sub == api.SubClosed)
	}
	return p.cluster.Serves(service, p.cluster.Operations(), observed) && !slices.ContainsFunc(p.cluster.Assignments, prepares)
}

// adopt adds the records that earlier releases of devctl have not kept, from the services that have worked.
func (p *pass) adopt(ctx context.Context) error {
	if p.cluster.Worked == nil {
		return nil
	}

	proven := p.cluster.Worked.Proven()
	worked := lists.Map(p.cluster.Worked.Services, func(s api.Service) api.Service { return proven[s.Name] })
	for _, server := range kinds.DatabaseServers(worked) {
		volume := server.Volume.Name
		if _, known := p.records[volume]; known || p.cluster.Volumes[volume] == "" {
			continue
		}

		d, err := p.recordOf(ctx, server)
		if err != nil {
			return err
		}
		releases, err := history.Stored(ctx, p.Store, p.cluster.Apps().Of(d.Service))
		if err != nil {
			return err
		}
		d.Served = true
		d.Former = imagesBefore(d.Image, volume, releases)
		p.records[volume] = d
	}
	return nil
}

// imagesBefore returns the images that a volume has had in releases, until it first had this one.
func imagesBefore(image kinds.EngineImage, volume string, releases []history.Release) (out []state.FormerImage) {
	for _, release := range releases {
		for _, server := range kinds.DatabaseServers(release.Services) {
			switch earlier := kinds.EngineImageOf(server.Service); {
			case server.Volume.Name != volume:
			case earlier.Same(image):
				return out
			case !slices.ContainsFunc(out, func(former state.FormerImage) bool { return former.Same(earlier) }):
				out = append(out, state.FormerImage{EngineImage: earlier})
			}
		}
	}
	return out
}

// recordOf returns the record of a volume that has only met this server.
func (p *pass) recordOf(ctx context.Context, server kinds.DatabaseServer) (state.Database, error) {
	passwords, passwordsErr := passwordsOf(ctx, server, p.Secret)
	directory, directoryErr := directoryOf(ctx, server, p.Secret)
	return state.Database{
		Service:   server.Service.Name,
		Image:     kinds.EngineImageOf(server.Service),
		Passwords: passwords,
		Hostname:  hostnameOf(server),
		Directory: directory,
	}, cmp.Or(passwordsErr, directoryErr)
}

// startedBy returns the servers that an operation starts.
func (p *pass) startedBy(op planner.Operation) []kinds.DatabaseServer {
	a := op.Assignment
	if op.Kind != planner.Put || op.Notes() || a.Instance == nil || a.Once() || units.IsHalted(a.Text) {
		return nil
	}
	return serversOf(p.servers, a.Service)
}

// admit reports whether an operation may run. If so, the records have what it starts.
func (p *pass) admit(ctx context.Context, op planner.Operation) (bool, error) {
	servers := p.startedBy(op)
	backups := make([]string, len(servers))
	allReady := true
	for i, server := range servers {
		backup, ready, err := p.prepare(ctx, server)
		if err != nil {
			return false, err
		}
		backups[i] = backup
		allReady = allReady && ready
	}
	if !allReady {
		return false, nil
	}

	for i, server := range servers {
		next, err := p.recordOf(ctx, server)
		if err != nil {
			return false, err
		}
		d := p.records[server.Volume.Name]
		next.FirstStarts = withNewVolumes(p.cluster, d, op.Assignment, server.VolumeOf(op.Assignment.Instance.Number))
		p.records[server.Volume.Name] = after(d, next, backups[i])
	}
	return true, nil
}

// prepare reports whether a server may open its volume, and names the backup that it has waited for.
func (p *pass) prepare(ctx context.Context, server kinds.DatabaseServer) (backup string, ready bool, err error) {
	name := server.Service.Name
	image := kinds.EngineImageOf(server.Service)
	d := p.records[server.Volume.Name]

	switch {
	case !d.Served, d.Image.Same(image):
		return "", true, nil
	case d.FormerIndex(image) >= 0 && !d.Allows(api.OlderImage): // no request can ask for this, but a rollback might
		d.Problem = fmt.Sprintf("%s may have converted the files of %s, so %s did not start.\nIf it can use them, run `%s`.",
			d.Image, name, image, allowCommand(d, api.OlderImage))
	case d.Allows(api.NoBackup), p.cluster.InEnvironment(name): // backups leave out the data of environments
		return "", true, nil
	case !p.HasBackups(p.cluster.Deployment) || !kinds.SavesVolumes(*p.cluster.Deployment):
		const remedy = "Set devctl:backups.bucket in the spec, and run `devctl up`"
		d.Problem = unsaved(d, server, "the stack has no place for backups", remedy)
	default:
		backup, ready, err = p.awaitBackup(ctx, &d, server)
	}

	p.records[server.Volume.Name] = d
	return backup, ready, err
}

// awaitBackup lets the leader stop the service and save the files of all its databases, and reports whether that has ended.
// The old image does not start again in between, because it is no longer deployed.
func (p *pass) awaitBackup(ctx context.Context, d *state.Database, server kinds.DatabaseServer) (string, bool, error) {
	var volumes []string
	for _, sibling := range serversOf(p.servers, server.Service.Name) {
		volumes = append(volumes, volumesOf(p.cluster, sibling)...)
	}

	save, found := lists.Find(kind.Backups.In(p.cluster.Values).Drops, func(drop api.Drop) bool {
		return drop.Does() == api.ActivitySave && drop.Name == volumes[0] && drop.Begun.Equal(d.Asked)
	})
	switch {
	case !found:
		save, err := kinds.StartSave(ctx, p.Keys(), volumes, p.Now())
		if errors.As(err, new(*api.Error)) { // it waits for the other operation
			return "", false, nil
		} else if err != nil {
			return "", false, fmt.Errorf("request a backup before a database's new image: %w", err)
		}
		d.Asked = save.Begun
		d.Problem = ""
	case save.Step == api.DropFailed:
		d.Problem = unsaved(*d, server, save.Problem, "Correct that, and deploy again")
	}
	return save.Backup, save.Step == api.DropDone, nil
}

// unsaved explains why a new image does not start, and how to continue.
func unsaved(d state.Database, server kinds.DatabaseServer, why, remedy string) string {
	const text = "The new image of %s did not start, because volume %s has no fresh backup: %s.\n" +
		"%s.\nOr save it with `devctl volume export %[2]s %[2]s.tar`, run `%[5]s`, and deploy again."
	return fmt.Sprintf(text, server.Service.Name, server.Volume.Name, why, remedy, allowCommand(d, api.NoBackup))
}

// after returns a record after the start of a server. next describes that server, and backup has the files before it.
func after(d, next state.Database, backup string) state.Database {
	if !d.Served {
		return next
	}
	next.Served = true
	next.Upgrading = d.Upgrading || !d.Image.Same(next.Image)

	// A rollback may bring back old variables, but the database keeps what it has.
	if !d.Allows(api.NewPassword) {
		next.Passwords = d.Passwords
	}

	switch back := d.FormerIndex(next.Image); {
	case d.Image.Same(next.Image):
		next.Former = d.Former
	case back >= 0:
		next.Former = d.Former[:back]
	default:
		all := append(slices.Clip(d.Former), state.FormerImage{EngineImage: d.Image, Backup: backup})
		next.Former = all[max(0, len(all)-maxFormer):]
	}
	return next
}

// store writes the records if they have changed. It reports false if a user has changed them since the pass began.
func (p *pass) store(ctx context.Context) (bool, error) {
	text := state.Encode(p.records)
	if len(p.records)+len(p.cluster.Databases) == 0 || text == state.Encode(p.cluster.Databases) {
		return true, nil
	}

	unchanged := clientv3.Compare(clientv3.ModRevision(discovery.DatabasesKey), "<", p.cluster.Revision+1)
	done, err := p.Commit(ctx, []clientv3.Cmp{unchanged}, clientv3.OpPut(discovery.DatabasesKey, text))
	if err != nil {
		return false, fmt.Errorf("store what has opened the files of databases: %w", err)
	}
	return done, nil
}
