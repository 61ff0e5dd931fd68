package servers

import (
	"context"
	"slices"
	"sync"

	"devctl/api"
	"devctl/images"
	"devctl/internal/base/lists"
	"devctl/internal/image/layers"
	"devctl/units"
)

// checkImages fails if a server needs images that this machine cannot build.
func (u *update) checkImages(ctx context.Context, servers []Server) error {
	lacks := func(s Server) bool { return u.found[s.Name].applied.Images != u.Wanted().Images }
	if u.CheckImages == nil || !slices.ContainsFunc(servers, lacks) {
		return nil
	}
	return u.CheckImages(ctx, u.Group.Images)
}

// packAhead packs the images on this machine while new servers install their packages.
func (u *update) packAhead(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var packing sync.WaitGroup
	packing.Go(func() { _ = u.PackImages(ctx, u.Group.Images, u.log) }) // Images retries, and reports the error
	return func() {
		cancel()
		packing.Wait()
	}
}

// sendImages gives a server devctl's own images, unless it has them.
func (u *update) sendImages(ctx context.Context, s Server) error {
	wanted := u.Wanted().Images
	if u.found[s.Name].applied.Images == wanted {
		return nil
	}
	return track(ctx, s, partImages, wanted, func() error { return u.Cloud.Images(ctx, s, u.Group.Images, u.log) })
}

// loadScript loads images in the background, one after the other, because they share layers. Each has its own unit, because
// systemd 252 garbles a script in a transient unit when it reloads.
const loadScript = `n=0
for ref; do
	before=devctl-load-ahead-$n.service n=$((n + 1))
	systemd-run --quiet --collect --no-block --unit=devctl-load-ahead-$n --service-type=oneshot --property=After=$before \
		--property=TimeoutStartSec=1h --property=PartOf=` + units.AgentName + ` \
		--setenv=` + units.KeyImages + `=` + api.BucketImages + ` --setenv=` + units.KeyImage + `="$ref" ` + api.Daemon + ` image
done`

// loadAhead starts to load the large images that the spec asks for, such as PostgreSQL's, before the deployment.
func loadAhead(ctx context.Context, s Server, refs []string) {
	usual := slices.Concat(images.OfRole[api.RoleMain], images.OfRole[api.RoleWorker], images.OfRole[api.RoleData])
	wanted := lists.Filter(refs, func(ref string) bool { return !slices.Contains(usual, layers.Title(ref)) })
	if len(wanted) > 0 {
		_, _ = s.Host().Script(ctx, nil, loadScript, wanted...) // the deployment loads what is missing
	}
}
