package cli

import (
	"context"
	"io"
	"io/fs"
	"path/filepath"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/arch"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/servers"
	"devctl/internal/image/bundle"
	"devctl/internal/image/bundlestore"
	"devctl/internal/image/docker"
	"devctl/internal/image/layers"
)

// newServers returns what reaches the user's own servers, if the stack has any.
func newServers(ctx context.Context, sess *session.Session) *servers.Cloud {
	own := &servers.Cloud{Stop: ctx.Done(), Warn: sess.Warnf, Targets: map[string]string{}}
	if spec, err := sess.Spec(); err == nil { // destroy works without one
		for name, s := range spec.Servers {
			own.Targets[name] = s.SSH
		}
	}
	return own
}

// ownImages has devctl's images for the machines of a stack: those that it was installed with, or else Docker's.
type ownImages struct {
	set          *images.Set
	architecture string
	shipped      fs.FS
	docker       *docker.Engine
}

func (o ownImages) saveOne(ctx context.Context, ref string, w io.Writer, log func(string)) error {
	if found, err := bundle.CopyShipped(o.shipped, ref, w); err != nil || found {
		return err
	}
	return o.docker.For(o.architecture).SaveService(ctx, o.set, ref, w, log)
}

func (o ownImages) saveAll(ctx context.Context, refs []string, into *layers.Archive, log func(string)) error {
	others, err := bundle.AddShipped(o.shipped, refs, into)
	if err != nil || len(others) == 0 {
		return err
	}
	return o.docker.For(o.architecture).SaveServices(ctx, o.set, others, into, log)
}

// check fails if saveAll would need an emulator that Docker lacks.
func (o ownImages) check(ctx context.Context, refs []string) error {
	others, err := bundle.Unshipped(o.shipped, refs)
	if err != nil {
		return err
	}
	return o.docker.For(o.architecture).CheckBuildable(ctx, o.set, others)
}

// offerTo lets servers get the images. dir is for their cache.
func (o ownImages) offerTo(own *servers.Cloud, dir string) {
	cache := filepath.Join(dir, "depot")
	if o.architecture != arch.AMD64 { // images have the same names for all processors
		cache += "-" + o.architecture
	}
	sender := &bundlestore.Sender{Cache: bundlestore.Dir(cache), To: api.DepotDir, Save: o.saveAll}
	own.Daemon = o.set.Daemon
	own.PackImages = sender.Pack
	own.CheckImages = func(ctx context.Context, refs []string) error { return o.check(ctx, sender.Uncached(ctx, refs)) }
	own.Images = func(ctx context.Context, s servers.Server, refs []string, log func(string)) error {
		return sender.Send(ctx, s.Host().Run, refs, func(line string) { log(s.Name + ": " + line) })
	}
}
