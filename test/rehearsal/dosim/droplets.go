package dosim

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/property"

	"devctl/internal/engine/fakeprovider"
	"devctl/test/rehearsal/machine"
	"devctl/test/rehearsal/network"
)

var publicRange = netip.MustParsePrefix("198.51.100.0/24")

type droplet struct {
	template
	id, pool        string
	public, private netip.Prefix
	machine         Machine // nil until it has started
	doomed          bool    // it is deleted, but still exists for a moment
}

// outputs adds what DigitalOcean has chosen.
func (d *droplet) outputs(to property.Map) property.Map {
	return to.Set("dropletUrn", property.New("do:droplet:"+d.id)).
		Set("ipv4Address", property.New(d.public.Addr().String())).Set("ipv4AddressPrivate", property.New(d.private.Addr().String()))
}

// nextAddress returns an address that was never used, because a droplet cannot choose that of its predecessor.
func (c *Cloud) nextAddress(in netip.Prefix) netip.Prefix {
	c.addresses++
	address := in.Addr().As4()
	address[3] = byte(1 + c.addresses)
	return netip.PrefixFrom(netip.AddrFrom4(address), in.Bits())
}

// find returns copies of the droplets that match.
func (c *Cloud) find(match func(*droplet) bool) (found []droplet) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range c.droplets {
		if match(d) {
			found = append(found, *d)
		}
	}
	return found
}

func withID(id string) func(*droplet) bool { return func(d *droplet) bool { return d.id == id } }

// register gives a new droplet its addresses and volumes. If the provider has not created it, it also becomes a resource.
func (c *Cloud) register(d *droplet) (machine.Config, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	vpc, err := netip.ParsePrefix(c.get("Vpc", d.VpcUUID).IPRange)
	if err != nil || len(d.SSHKeys) == 0 || d.Region != Region {
		return machine.Config{}, fmt.Errorf("droplet %s needs an SSH key and a VPC in %s", d.Name, Region)
	}
	disks := map[string]*machine.Disk{}
	for _, id := range d.VolumeIDs {
		if err := c.checkDetached(id); err != nil {
			return machine.Config{}, err
		}
		disks["/dev/disk/by-id/scsi-0DO_Volume_"+c.get("Volume", id).Name] = c.disks[id]
	}
	d.public, d.private = c.nextAddress(publicRange), c.nextAddress(vpc)
	if d.id == "" {
		d.id = strconv.Itoa(500_000_000 + c.addresses)
		d.Name = cmp.Or(d.Name, c.get("DropletAutoscale", d.pool).Name+"-"+d.id)
		c.lab.World.Add(fakeprovider.Thing{Type: typeDroplet, Name: d.Name, ID: d.id, Inputs: d.inputs(), Outputs: d.outputs(d.inputs())})
	}
	c.droplets = append(c.droplets, d)
	return machine.Config{ID: d.id, Name: d.Name, UserData: []byte(d.UserData), Addresses: []string{d.public.String(), d.private.String()}, Disks: disks}, nil
}

// start creates a droplet, and waits until its machine has started.
func (c *Cloud) start(d *droplet) error {
	config, err := c.register(d)
	if err != nil {
		return err
	}
	return c.boot(d, config)
}

func (c *Cloud) boot(d *droplet, config machine.Config) error {
	if err := c.wire(); err != nil {
		return err
	}
	m, err := c.Boot(config)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	d.machine = m
	return nil
}

// stop ends the machine of a droplet, and deletes it.
func (c *Cloud) stop(id string, end func(Machine) error) error {
	found := c.find(withID(id))
	if len(found) == 0 || found[0].machine == nil {
		return fmt.Errorf("droplet %s does not run", id)
	}
	err := end(found[0].machine)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.droplets = slices.DeleteFunc(c.droplets, withID(id))
	c.lab.World.Delete(typeDroplet, id)
	return err
}

// Lose deletes a droplet without a shutdown.
func (c *Cloud) Lose(id string) error { return c.stop(id, Machine.Kill) }

// doom lets the droplets that match disappear soon, without a shutdown.
func (c *Cloud) doom(match func(*droplet) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range c.droplets {
		d.doomed = d.doomed || match(d)
	}
}

func (c *Cloud) removeDoomed() (err error) {
	for _, d := range c.find(func(d *droplet) bool { return d.doomed && d.machine != nil }) {
		err = errors.Join(err, c.Lose(d.id))
	}
	return err
}

func inPool(id string) func(*droplet) bool { return func(d *droplet) bool { return d.pool == id } }

func (c *Cloud) deletePool(id string, withDroplets bool) {
	c.lab.World.Delete(typePool, id)
	if withDroplets {
		c.doom(inPool(id))
	}
}

// fillPools gives each pool its number of droplets from its present template. New ones come first, but it does not wait for their boot.
func (c *Cloud) fillPools() (err error) {
	for _, pool := range c.all("DropletAutoscale") {
		missing := pool.Config.TargetNumberInstances
		for _, d := range c.find(inPool(pool.id)) {
			if d.Name = ""; missing > 0 && reflect.DeepEqual(d.template, pool.DropletTemplate) {
				missing--
			} else {
				c.doom(withID(d.id))
			}
		}
		for range missing {
			err = errors.Join(err, c.start(&droplet{template: pool.DropletTemplate, pool: pool.id}))
		}
	}
	return err
}

func (c *Cloud) serveMetadata(w http.ResponseWriter, r *http.Request) {
	var values map[string]string
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, d := range c.droplets {
		if d.public.Addr().String() != network.Caller(r) {
			continue
		}
		values = map[string]string{"id": d.id, "region": d.Region, "interfaces/private/0/ipv4/address": d.private.Addr().String(), "reserved_ip/ipv4/active": "false"}
		for address, holder := range c.holders {
			if holder == d.id {
				values["reserved_ip/ipv4/active"], values["reserved_ip/ipv4/ip_address"] = "true", address
			}
		}
	}
	if value, known := values[strings.TrimPrefix(r.URL.Path, "/metadata/v1/")]; known {
		_, _ = fmt.Fprint(w, value)
	} else {
		http.NotFound(w, r)
	}
}
