package digitalocean

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/digitalocean/godo"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/base/backoff"
)

// changeTimeout is how long the lists of the API may take to show a change.
const changeTimeout = 10 * time.Minute

// await polls until the API shows a change.
func await(ctx context.Context, what string, done func() (bool, error)) error {
	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	pause := backoff.Backoff{Min: firstPause, Max: longestPause}
	for {
		if yes, err := done(); yes || err != nil {
			return err
		}
		if err := pause.Wait(ctx); err != nil {
			return fmt.Errorf("wait until %s: %w", what, err)
		}
	}
}

// Create creates a droplet and returns its ID. It does not retry, because a request that fails may still create one.
func (c Client) Create(ctx context.Context, t facts.DropletTemplate) (id int64, err error) {
	req := &godo.DropletCreateRequest{
		Name: t.Name, Region: t.Region, Size: t.Size, VPCUUID: t.Network, Tags: []string{t.Tag}, UserData: t.UserData, WithDropletAgent: new(false),
	}
	if req.Image.ID, err = strconv.Atoi(t.Image); err != nil {
		return 0, fmt.Errorf("create droplet %s: read the ID of its image: %w", t.Name, err)
	}
	for _, key := range t.SSHKeys {
		req.SSHKeys = append(req.SSHKeys, godo.DropletCreateSSHKey{Fingerprint: key})
	}
	for _, volume := range t.Volumes {
		req.Volumes = append(req.Volumes, godo.DropletCreateVolume{ID: volume})
	}
	err = c.callWith(0, func(api *godo.Client) error {
		droplet, _, err := api.Droplets.Create(ctx, req)
		if droplet != nil {
			id = int64(droplet.ID)
		}
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("create droplet %s: %w", t.Name, err)
	}
	return id, nil
}

// Gone reports whether the API says that it has no droplet with this ID.
func (c Client) Gone(ctx context.Context, id string) (bool, error) {
	err := c.call(func(api *godo.Client) error {
		number, err := strconv.Atoi(id)
		if err == nil {
			_, _, err = api.Droplets.Get(ctx, number)
		}
		return err
	})
	if gone := errors.Is(err, statusError(http.StatusNotFound)); gone || err == nil {
		return gone, nil
	}
	return false, fmt.Errorf("look up droplet %s: %w", id, err)
}

// Nodes returns the droplets of the main and data nodes among the templates. A node without a droplet has an empty list.
func (c Client) Nodes(ctx context.Context, templates facts.DropletTemplates) (nodes map[string][]Droplet, err error) {
	nodes, tagged := map[string][]Droplet{}, map[string][]Droplet{}
	for node, t := range templates {
		if node == string(api.RoleWorker) {
			continue
		}
		if _, listed := tagged[t.Tag]; !listed {
			if tagged[t.Tag], err = c.Droplets(ctx, t.Tag); err != nil {
				return nil, err
			}
		}
		nodes[node] = slices.DeleteFunc(slices.Clone(tagged[t.Tag]), func(d Droplet) bool { return d.Name != t.Name || d.Network != t.Network })
	}
	return nodes, nil
}

// Members returns the IDs of a pool's droplets.
func (c Client) Members(ctx context.Context, pool string) (ids []int64, err error) {
	found, err := c.list("droplets of the pool", func(api *godo.Client, page *godo.ListOptions) ([]*godo.DropletAutoscaleResource, *godo.Response, error) {
		return api.DropletAutoscale.ListMembers(ctx, pool, page)
	})
	for _, r := range found {
		ids = append(ids, int64(r.DropletID))
	}
	return ids, err
}

// ReleasePool deletes a pool, and waits until it is gone. Its droplets keep running.
func (c Client) ReleasePool(ctx context.Context, id string) error {
	if err := c.remove("droplet pool "+id, func(api *godo.Client) (*godo.Response, error) { return api.DropletAutoscale.Delete(ctx, id) }); err != nil {
		return err
	}
	return c.AwaitPoolGone(ctx, id)
}

// AwaitPoolGone waits until a deleted pool is no longer listed.
func (c Client) AwaitPoolGone(ctx context.Context, id string) error {
	return await(ctx, "droplet pool "+id+" is deleted", func() (bool, error) {
		pools, err := c.Pools(ctx)
		return !slices.ContainsFunc(pools, func(p Pool) bool { return p.ID == id }), err
	})
}

// Workers are the droplets of a stack's workers, inside and outside of a pool.
type Workers struct {
	API      Client
	Template facts.DropletTemplate // List and End only need its Name, Tag and Network
}

// List leaves out the workers of another stack with the same name, and other droplets that a user has given the tag.
func (w Workers) List(ctx context.Context) ([]Droplet, error) {
	all, err := w.API.Droplets(ctx, w.Template.Tag)
	return slices.DeleteFunc(all, func(d Droplet) bool {
		return d.Network != w.Template.Network || !strings.HasPrefix(d.Name, w.Template.Name+"-")
	}), err
}

// Prefix starts the names of the droplets with the current template. The API does not return user data, so only the name shows this.
func (w Workers) Prefix() string {
	t := w.Template
	return t.Name + "-" + api.HashOf(fmt.Sprintln(t.Size, t.Image, t.SSHKeys, t.UserData))[:6] + "-"
}

// Grow creates droplets until there are count, and waits until they are listed.
func (w Workers) Grow(ctx context.Context, count int) error {
	have, err := w.List(ctx)
	for n := len(have); err == nil && n < count; n++ {
		t := w.Template
		t.Name = w.Prefix() + strings.ToLower(rand.Text()[:4])
		var id int64
		if id, err = w.API.Create(ctx, t); err == nil {
			err = await(ctx, "droplet "+t.Name+" is listed", func() (bool, error) { return w.has(ctx, id) })
		}
	}
	return err
}

// End deletes a worker, and waits until it is no longer listed. It ignores the IDs of other droplets.
func (w Workers) End(ctx context.Context, id string) error {
	number, _ := strconv.ParseInt(id, 10, 64) // no droplet has the ID 0
	if listed, err := w.has(ctx, number); !listed {
		return err
	}
	if err := w.API.Remove(ctx, number); err != nil {
		return err
	}
	return await(ctx, "droplet "+id+" is deleted", func() (bool, error) {
		listed, err := w.has(ctx, number)
		return !listed, err
	})
}

// EndAll deletes all workers, and waits until none is listed. It retries, because a droplet that is starting or ending refuses this.
func (w Workers) EndAll(ctx context.Context) error {
	return await(ctx, "the workers are deleted", func() (bool, error) {
		all, err := w.List(ctx)
		for _, d := range all {
			if err := w.API.Remove(ctx, d.ID); err != nil && !errors.Is(err, statusError(http.StatusUnprocessableEntity)) {
				return false, err
			}
		}
		return len(all) == 0, err
	})
}

func (w Workers) has(ctx context.Context, id int64) (bool, error) {
	all, err := w.List(ctx)
	return slices.ContainsFunc(all, func(d Droplet) bool { return d.ID == id }), err
}
