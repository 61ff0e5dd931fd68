package cli

import (
	"context"
	"io/fs"
	"path/filepath"

	"devctl/api"
	"devctl/images"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/servers"
	"devctl/internal/image/bundle"
	"devctl/internal/image/depot"
	"devctl/internal/image/docker"
	"devctl/internal/image/layers"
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
