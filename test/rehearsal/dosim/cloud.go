// Package dosim gives effect to the resources of the simulated DigitalOcean provider. Droplets boot, pools replace them, firewalls
// filter their packets, and scopes and grants decide on calls.
package dosim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/engine/fakeprovider"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

// Region is the only region.
const Region = "fra1"

// Machine is what runs a droplet.
type Machine interface{ Kill() error }

// shutdown stops a machine cleanly if it can.
func shutdown(m Machine) error {
	if clean, can := m.(interface{ Shutdown() error }); can {
		return clean.Shutdown()
	}
	return m.Kill()
}

// Cloud is an account.
type Cloud struct {
	// Boot starts a droplet as a container. A test may replace it before the first update.
	Boot func(machine.Config) (Machine, error)

	lab    *lab.Lab
	dir    string // for volumes
	spaces *spaces
	tokens tokens

	mu        sync.Mutex
	droplets  []*droplet // oldest first
	disks     map[string]*machine.Disk
	holders   map[string]string // IDs of droplets by reserved IP; "" if it is unassigned
	addresses int               // how many were given out
	rules     string            // that the router has
}

// New runs an account until the test ends, and gives the lab's user a key for Spaces. A call that it refuses fails the test.
func New(l *lab.Lab) *Cloud {
	c := &Cloud{lab: l, dir: l.T.TempDir(), spaces: &spaces{}, disks: map[string]*machine.Disk{}, holders: map[string]string{}}
	c.Boot = func(config machine.Config) (Machine, error) { return l.Boot(config) }
	const user = "DO00REHEARSALUSER"
	l.Env = append(l.Env, "SPACES_ACCESS_KEY_ID="+user, "SPACES_SECRET_ACCESS_KEY="+c.spaces.addKey(user, []grant{{Permission: "fullaccess"}}))
	l.World.Watch(c.watch)
	l.Check(errors.Join(
		l.Net.ServeMetadata(http.HandlerFunc(c.serveMetadata)),
		l.Net.Serve(network.API, c.api(), "api.digitalocean.com"),
		l.Net.Serve(network.Storage, l.Store.Handler(c.allowObject), "*"+Region+".digitaloceanspaces.com"),
	))
	var running sync.WaitGroup
	running.Go(c.run)
	l.T.Cleanup(running.Wait)
	return c
}

func (c *Cloud) allowObject(r *http.Request, bucket, key string) error {
	err := c.spaces.allow(r, bucket, key)
	if err != nil && (!errors.Is(err, errPrivate) || c.lab.Store.Has(bucket, key)) { // machines wait for objects that do not exist yet
		c.lab.Whole.Errorf("Spaces refused %s %s/%s from %s: %v", r.Method, bucket, key, network.Caller(r), err)
	}
	return err
}

// run does what DigitalOcean does by itself, or a little after a call.
func (c *Cloud) run() {
	for tick := time.Tick(time.Second); c.lab.Whole.Context().Err() == nil; <-tick {
		if err := errors.Join(c.removeDoomed(), c.fillPools(), c.wire()); err != nil {
			c.lab.Whole.Error(err)
			return
		}
	}
}

// watch acts on a call of the provider.
func (c *Cloud) watch(verb string, t *fakeprovider.Thing) error {
	r, store := resourceOf(*t), c.lab.Store
	switch verb + " " + r.kind {
	case "create SpacesBucket":
		return store.Create(r.id)
	case "delete SpacesBucket":
		return store.Remove(r.id)
	case "create SpacesBucketObject", "update SpacesBucketObject":
		c.spaces.setACL(r.Bucket, r.Key, r.ACL)
		return store.PutInputs(t.Inputs)
	case "delete SpacesBucketObject":
		return store.Delete(r.Bucket, r.Key)
	case "create SpacesKey", "update SpacesKey":
		t.Outputs = t.Outputs.Set("accessKey", property.New(r.id)).Set("secretKey", property.New(c.spaces.addKey(r.id, r.Grants)).WithSecret(true))
	case "delete SpacesKey":
		c.spaces.keys.Delete(r.id)
	case "create Droplet":
		d := &droplet{id: r.id, template: r.template}
		err := c.start(d)
		t.Outputs = d.outputs(t.Outputs)
		return err
	case "update Droplet":
		return errors.New("the simulation cannot change a droplet")
	case "delete Droplet":
		if r.GracefulShutdown {
			return c.stop(r.id, shutdown)
		}
		return c.Lose(r.id)
	case "delete DropletAutoscale":
		c.deletePool(r.id, true)
	case "create Firewall", "update Firewall":
		return c.wire()
	}
	return c.watchAttachable(verb, r, t)
}

// watchAttachable is watch for volumes and reserved IPs.
func (c *Cloud) watchAttachable(verb string, r resource, t *fakeprovider.Thing) (err error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch verb + " " + r.kind {
	case "create ReservedIp":
		t.ID = c.nextAddress(publicRange).Addr().String()
		t.Outputs, c.holders[t.ID] = t.Outputs.Set("ipAddress", property.New(t.ID)), ""
	case "delete ReservedIp":
		delete(c.holders, r.id)
		return c.lab.Net.Forward(r.id, "")
	case "create Volume":
		c.disks[r.id], err = machine.NewDisk(c.dir, int(t.Inputs.Get("size").AsNumber()))
	case "update Volume":
		return c.disks[r.id].Grow(int(t.Inputs.Get("size").AsNumber()))
	case "delete Volume":
		if err = c.checkDetached(r.id); err == nil {
			err = c.disks[r.id].Close()
			delete(c.disks, r.id)
		}
	}
	return err
}

func (c *Cloud) checkDetached(volume string) error {
	if c.disks[volume] == nil {
		return fmt.Errorf("volume %s does not exist", volume)
	}
	for _, d := range c.droplets {
		if slices.Contains(d.VolumeIDs, volume) {
			return fmt.Errorf("volume %s is attached to droplet %s", volume, d.id)
		}
	}
	return nil
}
