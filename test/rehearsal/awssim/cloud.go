// Package awssim gives effect to the resources of the simulated AWS provider. Groups start machines, routes and security groups
// filter their packets, and policies decide on their calls.
package awssim

import (
	"errors"
	"fmt"
	"net/http"
	"sync"
	"time"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/engine/fakeprovider"
	"devctl/test/rehearsal/lab"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

// Region is the only region.
const Region = "eu-central-1"

// UserKey is the access key that may do everything.
const UserKey = "AKIAREHEARSAL"

const accountID = "000000000000"

// Cloud is an account.
type Cloud struct {
	lab     *lab.Lab
	dir     string // for disks
	tasks   sync.WaitGroup
	refused func(role string, err error)

	mu        sync.Mutex
	groups    map[string]*group
	templates map[templateVersion]inputs
	instances []*instance // until they have stopped
	launched  int
	disks     map[string]*machine.Disk
	public    map[string]string // addresses by the ID of their Elastic IP or instance
	holders   map[string]string // IDs of interfaces by public address
	rules     string            // that the router has
}

// New runs an account until the test ends, and signs the lab's user in. A call that a policy refuses fails the test.
func New(l *lab.Lab) *Cloud {
	c := &Cloud{
		lab: l, dir: l.T.TempDir(), groups: map[string]*group{}, templates: map[templateVersion]inputs{},
		disks: map[string]*machine.Disk{}, public: map[string]string{}, holders: map[string]string{},
		refused: func(role string, err error) { l.Whole.Errorf("AWS refuses a call of %s: %v", role, err) },
	}
	l.Env = append(l.Env, "AWS_ACCESS_KEY_ID="+UserKey, "AWS_SECRET_ACCESS_KEY=secret", "AWS_EC2_METADATA_DISABLED=true")
	l.World.Watch(c.watch)
	l.Check(errors.Join(
		l.Net.ServeMetadata(http.HandlerFunc(c.serveMetadata)),
		l.Net.Serve(network.API, http.HandlerFunc(c.serveAPI), "*.amazonaws.com"),
		l.Net.Serve(network.Storage, c.storage(), "*s3.*amazonaws.com"),
	))
	c.tasks.Go(c.run)
	l.T.Cleanup(c.tasks.Wait)
	return c
}

// run does what AWS does by itself.
func (c *Cloud) run() {
	for tick := time.Tick(time.Second); c.lab.Whole.Context().Err() == nil; <-tick {
		c.mu.Lock()
		err := errors.Join(c.resize(), c.wire())
		c.mu.Unlock()
		if err != nil {
			c.lab.Whole.Error(err)
			return
		}
	}
}

// watch acts on a call of the provider.
func (c *Cloud) watch(verb string, t *fakeprovider.Thing) (err error) {
	r := resourceOf(*t)
	if verb == "delete" && r.kind == "Group" {
		c.deleteGroup(r.id)
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch verb + " " + r.kind {
	case "create BucketV2":
		return c.lab.Store.Create(r.id)
	case "delete BucketV2":
		return c.lab.Store.Remove(r.id)
	case "create BucketObjectv2", "update BucketObjectv2":
		return c.lab.Store.PutInputs(t.Inputs)
	case "delete BucketObjectv2":
		return c.lab.Store.Delete(r.text("bucket"), r.text("key"))
	case "create Eip", "update Eip":
		t.Outputs = t.Outputs.Set("publicIp", property.New(c.allocate(r.id)))
	case "delete Eip":
		c.associate(r.id, "")
	case "create EipAssociation":
		c.associate(r.text("allocationId"), r.text("networkInterfaceId"))
	case "delete EipAssociation":
		c.associate(r.text("allocationId"), "")
	case "create VpcEndpoint":
		return c.servePrivately(r)
	case "create Volume":
		c.disks[r.id], err = machine.NewDisk(c.dir, r.number("size"))
	case "update Volume":
		return c.disks[r.id].Grow(r.number("size"))
	case "delete Volume":
		if i := c.find(func(i *instance) bool { return i.volume == r.id }); i != nil {
			return fmt.Errorf("VolumeInUse: %s is attached to %s", r.id, i.id)
		}
		return c.disks[r.id].Close()
	case "delete NetworkInterface":
		if i := c.find(func(i *instance) bool { return i.nic.id == r.id }); i != nil {
			return fmt.Errorf("InvalidNetworkInterface.InUse: %s is attached to %s", r.id, i.id)
		}
	case "create LaunchTemplate", "update LaunchTemplate":
		c.templates[templateVersion{r.id, fmt.Sprint(r.number("latestVersion"))}] = r.inputs
	case "create Group":
		c.groups[r.id] = &group{r, r.number("desiredCapacity")}
	case "update Group":
		g := c.groups[r.id]
		g.resource, g.desired = r, min(max(g.desired, r.number("minSize")), r.number("maxSize"))
	}
	return err
}
