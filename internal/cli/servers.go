package cli

import (
	"context"
	"io/fs"
	"path/filepath"

	"devctl/api"
	"devctl/images"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/servers"
	"devctl/internal/clouds/servers/serversdriver"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/image/depot"
	"devctl/internal/image/docker"
	"devctl/internal/image/layers"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// newServers returns what reaches the user's own servers, if the stack has any.
func newServers(ctx context.Context, d *session.Session) *servers.Cloud {
	own := &servers.Cloud{Stop: ctx.Done(), Warn: d.Warnf, ForgetLost: d.ForgetLost, Targets: map[string]string{}}
	if spec, err := d.Spec(); err == nil { // destroy works without one
		for name, s := range spec.Servers {
			own.Targets[name] = s.SSH
		}
	}
	return own
}

// survey checks the servers of a spec, before the program reads it.
func survey(ctx context.Context, own *servers.Cloud, spec *stacks.Spec, state stackstate.State) error {
	if spec == nil || len(spec.Servers) == 0 {
		return nil
	}
	saved, err := stackstate.ReadCloud(ctx, state)
	if err != nil {
		return err
	}
	return own.Survey(ctx, spec, saved.Id, serversdriver.StateIn(saved.Resources))
}

// newSender takes devctl's images from those that it was installed with, or else from Docker. dir is for its cache.
func newSender(dir string, shipped fs.FS, builder *docker.Engine, set *images.Set) *depot.Sender {
	save := func(ctx context.Context, refs []string, into *layers.Archive, log func(string)) error {
		others, err := bundle.AddShipped(shipped, refs, into)
		if err != nil || len(others) == 0 {
			return err
		}
		return builder.SaveServices(ctx, set, others, into, log)
	}
	return &depot.Sender{Cache: depot.Dir(filepath.Join(dir, "depot")), To: api.DepotDir, Save: save}
}

// sendImages returns servers.Cloud.Images.
func sendImages(sender *depot.Sender) func(context.Context, servers.Server, []string, func(string)) error {
	return func(ctx context.Context, s servers.Server, refs []string, log func(string)) error {
		return sender.Send(ctx, s.Host().Run, refs, func(line string) { log(s.Name + ": " + line) })
	}
}

// Destroy also removes the nodes that a killed update has installed on servers, and not saved in the state.
func (s *openedStack) Destroy(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	if len(s.servers.Targets) > 0 {
		saved, err := stackstate.ReadCloud(ctx, s)
		if err == nil {
			err = s.servers.Sweep(ctx, saved.Id, serversdriver.StateIn(saved.Resources).Installed)
		}
		if err != nil {
			return engine.Summary{}, err
		}
	}
	return s.Stack.Destroy(ctx, each)
}
