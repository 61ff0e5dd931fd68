// Package mainfiles keeps images, backups and etcd snapshots on the disks of the main nodes, for a stack without buckets.
package mainfiles

import (
	"context"
	"errors"
	"net/http"
	"time"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/api/mainlink"
	"devctl/internal/backup"
	"devctl/internal/base/backoff"
	"devctl/internal/base/wake"
	"devctl/internal/controller/imagerelay"
	"devctl/internal/controller/server"
	"devctl/internal/controller/snapshots"
	"devctl/internal/image/bundle"
	"devctl/internal/image/bundlestore"
	"devctl/internal/kinds/kind"
)

// Disk has the folders of one main node.
type Disk struct {
	Images    bundlestore.Dir
	Backups   backup.Dir
	Snapshots *Snapshots
	// Damaged asks KeepBackups to check all files.
	Damaged wake.Signal
	// Transport reaches the other main nodes, see package mainlink.
	Transport http.RoundTripper
}

// Files is the part in one controller.
type Files struct {
	server.Backend
	Disk
}

// Routes returns its part of the controllers' API.
func (f Files) Routes() (all []kind.Route) {
	for path, handle := range map[string]httpbody.Handler{mainlink.Images: f.images, mainlink.Backups: f.backups} {
		for _, method := range []string{http.MethodGet, http.MethodHead, http.MethodPut} {
			route := kind.Route{Method: method, Path: path + "/", Stream: true, Foreign: true, Handle: forMains(handle)}
			all = append(all, route)
		}
	}
	snapshots := kind.Route{Method: http.MethodGet, Path: mainlink.Snapshots + "/", Foreign: true}
	snapshots.Handle = forMains(f.snapshots)
	return append(all, snapshots)
}

// forMains refuses other nodes, and lets a transfer take as long as it needs.
func forMains(handle httpbody.Handler) httpbody.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		if holder, _ := server.HolderOf(r); holder != "bootstrap-"+string(api.RoleMain) {
			return kind.Refuse(http.StatusForbidden, "", "the certificate of %q is not that of a main node", holder)
		}
		if err := httpbody.Unlimited(w); err != nil {
			return err
		}
		return handle(w, r)
	}
}

func (f Files) images(w http.ResponseWriter, r *http.Request) error {
	http.StripPrefix(mainlink.Images, f.Images).ServeHTTP(w, r)
	return nil
}

// OpenImages is an imagerelay.Open.
func (f Files) OpenImages(ctx context.Context, _ snapshots.Secrets) (imagerelay.Bucket, error) {
	s, err := f.Look(ctx)
	if err != nil {
		return imagerelay.Bucket{}, f.Unavailable(ctx, err)
	}
	live, _ := s.Around()
	return imagerelay.Bucket{Client: f.depot(live)}, nil
}

func (f Files) depot(live []api.Identity) bundlestore.Depot {
	return bundlestore.Depot{Own: f.Images, Transport: f.Transport, Peers: f.peers(live, mainlink.Images)}
}

// peers returns the URLs of a path on the other main nodes.
func (f Files) peers(live []api.Identity, path string) (urls []string) {
	for _, node := range live {
		if node.Role == api.RoleMain && node.Name != f.Self.Name {
			urls = append(urls, mainlink.URL(node.Address, path))
		}
	}
	return urls
}

// Pauses of KeepImages. Uploads do not wait for it, because they go to all running nodes at once.
const (
	keepEvery  = time.Minute
	quorumLook = 2 * time.Second
)

// KeepImages gives this node all images that the stack needs and deletes old ones, until ctx ends.
func (f Files) KeepImages(ctx context.Context, assigned func(context.Context) (api.Assigned, error)) error {
	retry := backoff.Backoff{Min: time.Second, Max: keepEvery}
	for {
		pause := keepEvery
		if now, err := assigned(ctx); err != nil {
			pause = quorumLook
		} else if err := f.copyImages(ctx, now); err != nil {
			pause = retry.Next()
			f.Log.Warn("cannot copy all images to this node, retrying", "error", err)
		}
		if err := backoff.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// copyImages leaves its result for an update that waits for this node.
func (f Files) copyImages(ctx context.Context, now api.Assigned) (err error) {
	if now.Deployment != nil {
		err = f.depot(now.Live).Keep(ctx, needed(now))
	}
	if ctx.Err() != nil {
		return ctx.Err()
	}
	return errors.Join(err, f.Images.NoteResult(err))
}

// needed returns the images of the stack's services, and devctl's own.
func needed(now api.Assigned) []string {
	return append(bundle.Needed(now), now.Deployment.Images.Refs()...)
}
