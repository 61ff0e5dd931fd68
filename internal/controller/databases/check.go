package databases

import (
	"context"
	"fmt"
	"maps"
	"net/http"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/controller/state"
	"devctl/internal/kinds"
	"devctl/internal/kinds/kind"
	"devctl/units"
)

// Change is a request for other services of one owner.
type Change struct {
	Before   state.State
	Services []api.Service // as requested
	Secrets  Secrets       // also those of the request
	// Again is the command that repeats the request.
	Again string
}

// Check refuses services that do not fit the files in their volumes.
func (c Change) Check(ctx context.Context) error {
	all := kinds.DatabaseServers(c.Services)
	for _, server := range all {
		if err := c.checkFirstStart(server); err != nil {
			return err
		}

		d := c.Before.Databases[server.Volume.Name]
		if !d.Served || c.Before.Volumes[server.Volume.Name] == "" || c.keeps(server.Service) {
			continue
		}
		if err := c.checkImage(d, server, serversOf(all, server.Service.Name)); err != nil {
			return err
		}
		if err := c.checkMajor(d, server); err != nil {
			return err
		}
		if err := c.checkDirectory(ctx, d, server); err != nil {
			return err
		}
		if err := c.checkHostname(d, server); err != nil {
			return err
		}
		if err := c.checkPasswords(ctx, d, server); err != nil {
			return err
		}
	}
	return nil
}

// deployed returns a service as it is now, or nil.
func (c Change) deployed(name string) *api.Service {
	if c.Before.Deployment == nil {
		return nil
	}
	return c.Before.Service(name)
}

// keeps reports whether a service stays as it is deployed, apart from restarts and stops.
func (c Change) keeps(s api.Service) bool {
	now := c.deployed(s.Name)
	if now == nil {
		return false
	}
	s.Control = now.Control
	return units.SameInstances(*now, s)
}

// refuse returns a refusal with the steps that lead on. An environment's data can simply be created again.
func (c Change) refuse(steps, format string, args ...any) error {
	if owner := c.Before.Owner(); owner.Temporary() {
		steps = fmt.Sprintf("To begin with empty volumes, run `devctl env delete %s`, and deploy again.", owner.Environment)
	}
	return kind.Refuse(http.StatusConflict, steps, format+", so nothing was changed", args...)
}

// checkFirstStart refuses a half-filled volume, and a change that would leave one.
func (c Change) checkFirstStart(server kinds.DatabaseServer) error {
	service := server.Service
	if service.Control.Stopped {
		return nil
	}

	if volume, found := lists.Find(volumesOf(c.Before, server), c.Before.HalfFilled); found {
		const hint = "To begin again, %s.\nIf it has all that you need, run `%s`, and deploy again."
		steps := fmt.Sprintf(hint, beginAgain(c.Before, volume), allowCommand(c.Before.Databases[server.Volume.Name], api.FirstStart))
		return c.refuse(steps, "the first start of %s was cut short, and has left volume %s only half filled", service.Name, volume)
	}

	if now := c.deployed(service.Name); now != nil && !units.SameInstances(*now, service) && c.Before.Fills(service.Name) {
		const hint = "Wait until it listens: `devctl logs %[1]s` shows its progress.\n" +
			"If it hangs, run `devctl service stop %[1]s` first. If it has finished, run `%[2]s`."
		steps := fmt.Sprintf(hint, service.Name, allowCommand(c.Before.Databases[server.Volume.Name], api.FirstStart))
		return c.refuse(steps, "%s is still in its first start, and a restart would leave its volume half filled", service.Name)
	}
	return nil
}

// checkImage refuses an image that a newer one has replaced. siblings are all servers of the same service.
func (c Change) checkImage(d state.Database, server kinds.DatabaseServer, siblings []kinds.DatabaseServer) error {
	at := d.FormerIndex(kinds.EngineImageOf(server.Service))
	if at < 0 || d.Allows(api.OlderImage) {
		return nil
	}
	former := d.Former[at]

	var steps []string
	if c.deployed(d.Service) != nil { // it would convert the restored files again
		steps = append(steps, "devctl service stop "+d.Service)
	}
	restore := "devctl backup restore " + former.Backup
	source := "backup " + former.Backup + " has its last files"
	if former.Backup == "" {
		restore += "BACKUP"
		source = "choose a BACKUP from before the new image with `devctl backup list`"
	}
	for _, sibling := range siblings {
		for _, volume := range volumesOf(c.Before, sibling) {
			restore += " --volume " + volume
		}
	}
	steps = append(steps, restore, allowCommand(d, api.OlderImage), c.Again)

	const hint = "To go back, %s. This loses all later writes:\n  %s\n" +
		"If the older image can use the present files, run only the last two commands.\n" +
		"To take back only other services, deploy their earlier files with the present image of %s."
	older := former.String()
	if older == d.Image.String() {
		older = "an earlier " + older
	}
	return c.refuse(fmt.Sprintf(hint, source, strings.Join(steps, "\n  "), d.Service),
		"%s would run %s on files that %s may have converted", server.Service.Name, older, d.Image)
}

// returns reports whether a server goes back to the files of an older image, which checkImage has let pass.
func returns(d state.Database, server kinds.DatabaseServer) bool {
	return d.FormerIndex(kinds.EngineImageOf(server.Service)) >= 0
}

// checkMajor refuses another major version of an engine that does not open the files then.
func (c Change) checkMajor(d state.Database, server kinds.DatabaseServer) error {
	image := kinds.EngineImageOf(server.Service)
	has, wanted := d.Image.FileFormat(), image.FileFormat()
	if has == "" || wanted == "" || has == wanted || image.Same(d.Image) || returns(d, server) || d.Allows(api.NewMajor) {
		return nil
	}

	const hint = "Keep version %s, or move the data to a new volume with a dump: `devctl docs databases` has the steps.\n" +
		"If the new image converts the files itself, run `%s`, and deploy again."
	return c.refuse(fmt.Sprintf(hint, has, allowCommand(d, api.NewMajor)),
		"%s would run %s %s, which cannot open the files of version %s in volume %s",
		server.Service.Name, server.Name, wanted, has, server.Volume.Name)
}

// checkDirectory refuses a data directory in which the server would not find its files.
func (c Change) checkDirectory(ctx context.Context, d state.Database, server kinds.DatabaseServer) error {
	if d.Allows(api.NewDirectory) || d.Allows(api.NewMajor) || returns(d, server) {
		return nil
	}
	wanted, err := directoryOf(ctx, server, c.Secrets)
	if err != nil {
		return err
	}
	has, err := c.presentDirectory(ctx, d, server)
	if err != nil || wanted == "" || wanted == has || !filepath.IsLocal(has) {
		return err
	}

	const hint = "Undo the change of its data directory, or of the volume's path.\n" +
		"If you have moved the files, or want an empty database, run `%s`, and deploy again."
	target := server.Volume.Target
	return c.refuse(fmt.Sprintf(hint, allowCommand(d, api.NewDirectory)),
		"%s would start an empty database in %s, while volume %s has its files at %s",
		server.Service.Name, path.Join(target, wanted), server.Volume.Name, path.Join(target, has))
}

// presentDirectory returns that of a record. If it has none, the deployed service may tell.
func (c Change) presentDirectory(ctx context.Context, d state.Database, server kinds.DatabaseServer) (string, error) {
	now := c.deployed(d.Service)
	if d.Directory != "" || now == nil {
		return d.Directory, nil
	}

	service := *now
	if service.Image == server.Service.Image { // only a change makes devctl read the image
		service.Origin = server.Service.Origin
	}
	for _, present := range kinds.DatabaseServers([]api.Service{service}) {
		if present.Volume.Name == server.Volume.Name {
			return directoryOf(ctx, present, c.Secrets)
		}
	}
	return "", nil
}

// checkHostname refuses a hostname under which the engine would not find its data.
func (c Change) checkHostname(d state.Database, server kinds.DatabaseServer) error {
	hostname := hostnameOf(server)
	if d.Hostname == "" || hostname == "" || hostname == d.Hostname || d.Allows(api.NewHostname) {
		return nil
	}

	const hint = "To keep the data, add `hostname: %s` to %s.\nTo use the new hostname anyway, run `%s`, and deploy again."
	return c.refuse(fmt.Sprintf(hint, d.Hostname, server.Service.Name, allowCommand(d, api.NewHostname)),
		"%s would get the hostname %s, but %s only finds its data in volume %s as %s",
		server.Service.Name, hostname, server.Name, server.Volume.Name, d.Hostname)
}

// checkPasswords refuses a password that the database does not have.
func (c Change) checkPasswords(ctx context.Context, d state.Database, server kinds.DatabaseServer) error {
	if d.Allows(api.NewPassword) {
		return nil
	}
	wanted, err := passwordsOf(ctx, server, c.Secrets)
	if err != nil {
		return err
	}

	// After a rollback, the deployed variables may be older than the database.
	var deployed map[string]string
	if now := c.deployed(server.Service.Name); now != nil {
		if deployed, err = passwordsOf(ctx, kinds.DatabaseServer{Store: server.Store, Service: *now}, c.Secrets); err != nil {
			return err
		}
	}

	changed := lists.Filter(slices.Sorted(maps.Keys(wanted)), func(variable string) bool {
		return wanted[variable] != deployed[variable] && !hasPassword(d, variable, wanted[variable])
	})
	if len(changed) == 0 {
		return nil
	}

	open := "devctl service connect " + d.Service
	if server.Client == "" {
		open = "devctl exec " + d.Service
	}
	const hint = "Set the old value again, or change the password in this order:\n" +
		"  1. Set the new one in the database itself: `%s`\n  2. Tell the stack: `%s`\n  3. Run `%s` again."
	return c.refuse(fmt.Sprintf(hint, open, allowCommand(d, api.NewPassword), c.Again),
		"%s has a new %s, which %s only reads when volume %s is empty. Its clients would be locked out",
		server.Service.Name, strings.Join(changed, " and "), server.Name, server.Volume.Name)
}

// Resume starts the stopped services that return to an older image. See state.State.Resumes.
func Resume(s state.State, services []api.Service) []api.Service {
	services = slices.Clone(services)
	for i, service := range services {
		if !service.Control.Stopped || !s.Resumes(service.Name) {
			continue
		}
		if now := s.Service(service.Name); now != nil && !kinds.EngineImageOf(*now).Same(kinds.EngineImageOf(service)) {
			services[i].Control.Stopped = false
		}
	}
	return services
}
