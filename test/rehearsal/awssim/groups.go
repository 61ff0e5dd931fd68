package awssim

import (
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"net/netip"
	"slices"

	"devctl/test/rehearsal/machine"
)

// group is an autoscaling group.
type group struct {
	resource
	desired int
}

type templateVersion struct{ id, version string }

func (g *group) template() templateVersion {
	template := g.part("launchTemplate")
	return templateVersion{template.text("id"), template.text("version")}
}

// nic is a network interface.
type nic struct {
	id, address string
	subnet      resource
	groups      []string // IDs of security groups
	tags        map[string]string
}

// The states of an instance.
const (
	pending     = "Pending"
	inService   = "InService"
	terminating = "Terminating"
)

type instance struct {
	id, role string
	group    *group
	template templateVersion
	nic      nic
	tags     map[string]string

	state   string
	volume  string           // ID
	machine *machine.Machine // nil while it is pending
	stop    chan func(*machine.Machine) error
	stopped chan struct{}
}

// terminate begins to stop an instance, with Shutdown or Kill.
func (i *instance) terminate(how func(*machine.Machine) error) {
	if i.state != terminating {
		i.state = terminating
		i.stop <- how
	}
}

func (c *Cloud) find(matches func(*instance) bool) *instance {
	if at := slices.IndexFunc(c.instances, matches); at >= 0 {
		return c.instances[at]
	}
	return nil
}

func (c *Cloud) instance(id string) *instance {
	return c.find(func(i *instance) bool { return i.id == id })
}

func (c *Cloud) members(g *group) []*instance {
	return slices.DeleteFunc(slices.Clone(c.instances), func(i *instance) bool { return i.group != g })
}

// Lose cuts the power of an instance. Its group replaces it.
func (c *Cloud) Lose(id string) error {
	c.mu.Lock()
	i := c.instance(id)
	if i == nil {
		c.mu.Unlock()
		return fmt.Errorf("there is no instance %s", id)
	}
	i.terminate((*machine.Machine).Kill)
	c.mu.Unlock()
	<-i.stopped
	return nil
}

// deleteGroup returns when the group's machines have stopped.
func (c *Cloud) deleteGroup(name string) {
	c.mu.Lock()
	members := c.members(c.groups[name])
	delete(c.groups, name)
	for _, i := range members {
		i.terminate((*machine.Machine).Shutdown)
	}
	c.mu.Unlock()
	for _, i := range members {
		<-i.stopped
	}
}

// resize brings each group one instance closer to its size.
func (c *Cloud) resize() error {
	for _, g := range c.groups {
		switch running := slices.DeleteFunc(c.members(g), func(i *instance) bool { return i.state == terminating }); {
		case len(running) < g.desired:
			if err := c.launch(g); err != nil {
				return fmt.Errorf("launch an instance of %s: %w", g.id, err)
			}
		case len(running) > g.desired && !g.flag("protectFromScaleIn"):
			running[0].terminate((*machine.Machine).Shutdown)
		}
	}
	return nil
}

// launch starts an instance, unless an earlier one still has its interface.
func (c *Cloud) launch(g *group) error {
	all, template := c.resources(), c.templates[g.template()]
	userData, err := base64.StdEncoding.DecodeString(template.text("userData"))
	if err != nil {
		return err
	}
	tags := map[string]map[string]string{}
	for _, s := range template.parts("tagSpecifications") {
		tags[s.text("resourceType")] = s.tags()
	}
	serial := fmt.Sprintf("0%.8x", sha256.Sum256(fmt.Append(nil, c.launched)))
	i := &instance{
		id: "i-" + serial, group: g, template: g.template(), tags: tags["instance"], state: pending,
		role: all.where("InstanceProfile", "arn", template.part("iamInstanceProfile").text("arn")).first().text("role"),
		stop: make(chan func(*machine.Machine) error, 1), stopped: make(chan struct{}),
	}
	wanted := template.parts("networkInterfaces")[0]
	if r := all.get(wanted.text("networkInterfaceId")); r.id != "" {
		i.nic = nic{r.id, r.texts("privateIps")[0], all.get(r.text("subnetId")), r.texts("securityGroups"), r.tags()}
	} else {
		subnet := all.get(c.emptiestSubnet(g))
		i.nic = nic{"eni-" + serial, all.dynamicAddress(subnet, 1+c.launched), subnet, wanted.texts("securityGroups"), tags["network-interface"]}
	}
	if c.find(func(other *instance) bool { return other.nic.id == i.nic.id }) != nil {
		return nil
	}
	if wanted.flag("associatePublicIpAddress") {
		c.associate(i.id, i.nic.id)
	}
	c.launched++
	c.instances = append(c.instances, i)
	err = c.wire() // before its first packet
	address := fmt.Sprint(i.nic.address, "/", netip.MustParsePrefix(i.nic.subnet.text("cidrBlock")).Bits())
	config := machine.Config{ID: i.id, Name: g.name, UserData: userData, Addresses: []string{address}}
	c.tasks.Go(func() {
		defer close(i.stopped)
		if err := c.live(i, config); err != nil {
			c.lab.Whole.Error(err)
		}
	})
	return err
}

func (c *Cloud) emptiestSubnet(g *group) string {
	count := map[string]int{}
	for _, i := range c.members(g) {
		count[i.nic.subnet.id]++
	}
	return slices.MinFunc(g.texts("vpcZoneIdentifiers"), func(a, b string) int { return count[a] - count[b] })
}

// live runs the machine of an instance until it is terminated. Then its interface and its disk are free.
func (c *Cloud) live(i *instance, config machine.Config) error {
	m, err := c.lab.Boot(config)
	if err != nil {
		return err
	}
	c.mu.Lock()
	if i.machine = m; i.state == pending {
		i.state = inService
	}
	c.mu.Unlock()
	select {
	case stop := <-i.stop:
		err = stop(m)
	case <-c.lab.Whole.Context().Done():
		err = m.Kill()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.instances = slices.DeleteFunc(c.instances, func(other *instance) bool { return other == i })
	return err
}
