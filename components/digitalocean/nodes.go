package digitalocean

import (
	"errors"
	"fmt"
	"strings"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
	"golang.org/x/crypto/ssh"

	"devctl/api"
	"devctl/components"
	"devctl/ignition"
)

// NodeGroup creates the machines of one role: a droplet for each slot, or a pool for an elastic group.
//
// Redis uses no volume. It stores its data on the droplet's own disk, and a new machine copies it from the other
// members of its shards. A volume would be slower, and its data would be older than theirs.
func (c *Cloud) NodeGroup(ctx *pulumi.Context, args components.NodeGroupArgs) (components.NodeGroup, error) {
	if err := c.parts.AddGroup(args); err != nil {
		return components.NodeGroup{}, err
	}

	keys, err := fingerprints(c.options.SSHKeys)
	if err != nil {
		return components.NodeGroup{}, err
	}
	ready, secrets, err := c.fetched(ctx, args)
	if err != nil {
		return components.NodeGroup{}, err
	}

	m := machines{
		NodeGroupArgs: args, keys: keys, secrets: secrets,
		after: pulumi.DependsOn(append(append(ready, c.ready...), args.DependsOn...)),
	}
	switch {
	case args.Elastic == nil:
		return c.droplets(ctx, m)
	case args.Delegated:
		c.describe(m, api.Identity{Stack: m.Stack, Role: m.Role, Zone: c.options.Region}, pulumi.StringArray{}, m.after)
		return components.NodeGroup{}, nil
	}
	return components.NodeGroup{}, c.pool(ctx, m)
}

// machines contains what all machines of a group have in common.
type machines struct {
	components.NodeGroupArgs
	keys    pulumi.StringArray  // fingerprints of SSH keys
	secrets pulumi.StringOutput // signed URL of the role's key files
	after   pulumi.ResourceOption
}

// userData returns the user data of a machine. It is a secret, because it contains the URL of the secrets.
func (c *Cloud) userData(m machines, id api.Identity) pulumi.StringOutput {
	data := m.secrets.ApplyT(func(secrets string) (string, error) {
		text, err := c.pointer(m.Config, secrets, id)
		if err != nil || !m.EtcdDisk || m.DiskOf(id) == 0 {
			return text, err
		}

		withDisk, err := ignition.WithLayer([]byte(text), c.bucketURL()+"/"+etcdDiskKey)
		if err != nil {
			return "", fmt.Errorf("add the disk to the user data of %s: %w", id.Name, err)
		}
		return string(withDisk), nil
	})
	return pulumi.ToSecret(data).(pulumi.StringOutput)
}

// pointer returns a config with the machine's identity and the locations of the rest: the role's config in the bucket,
// and the URL of its key files.
func (c *Cloud) pointer(config, secrets string, id api.Identity) (string, error) {
	role := ignition.Source{URL: c.bucketURL() + "/" + configKey(id.Role, config), SHA256: sum(config)}
	text, err := ignition.CloudPointer(role, ignition.Source{URL: secrets}, id)
	if err != nil {
		return "", fmt.Errorf("render the user data of the %s nodes: %w", id.Role, err)
	}
	return string(text), nil
}

// madeFrom are the properties whose changes replace a droplet. The provider could change the size in place, but it
// would turn off all droplets of a role at once. As a replacement, you must allow the change by name, one droplet at a
// time.
var madeFrom = []string{"image", "size", "userData", "sshKeys"}

// shutdown limits how long a droplet takes to shut down cleanly and disappear. The provider's default is one minute, but
// systemd gives a Redis primary more time to hand over.
const shutdown = "5m"

// droplets registers a droplet for each slot of a group.
func (c *Cloud) droplets(ctx *pulumi.Context, m machines) (components.NodeGroup, error) {
	group := components.NodeGroup{Disks: pulumi.Map{}}
	var droplets []*do.Droplet
	var urns pulumi.StringArray
	for _, node := range m.Nodes {
		disk, err := c.disk(ctx, m, node, group.Disks)
		if err != nil {
			return components.NodeGroup{}, err
		}
		droplet, err := c.droplet(ctx, m, node, disk)
		if err != nil {
			return components.NodeGroup{}, err
		}

		droplets = append(droplets, droplet)
		urns = append(append(urns, disk.urns...), droplet.DropletUrn)
		group.Addresses = append(group.Addresses, droplet.Ipv4Address)
		group.Inside = append(group.Inside, droplet.Ipv4AddressPrivate)
	}

	if m.Role == api.RoleMain {
		err := c.register(ctx, m.Nodes, droplets)
		if err != nil {
			return components.NodeGroup{}, err
		}
		if group.Directory, err = c.publish(ctx, m.Nodes, group); err != nil {
			return components.NodeGroup{}, err
		}
	}
	return group, c.show(ctx, string(m.Role), urns...)
}

// droplet registers the machine of a node, and its template if the controllers replace it.
func (c *Cloud) droplet(ctx *pulumi.Context, m machines, node api.Identity, disk attachment) (*do.Droplet, error) {
	inputs := &do.DropletArgs{
		Name:         pulumi.String(api.ResourceName(m.Stack, node.Name)),
		Region:       pulumi.String(c.options.Region),
		Size:         pulumi.String(m.MachineType),
		Image:        m.Artifacts.NodeImage,
		VpcUuid:      m.Network.ID,
		SshKeys:      m.keys,
		Tags:         pulumi.ToStringArray([]string{roleTag(m.Stack, m.Role)}),
		UserData:     c.userData(m, node),
		DropletAgent: pulumi.Bool(false), // it does not support custom images
		// A member of a cluster must shut down cleanly.
		GracefulShutdown: pulumi.Bool(true),
	}
	if len(disk.ids) > 0 { // a separate attachment would be deleted before the droplet has shut down
		inputs.VolumeIds = disk.ids
	}

	opts := []pulumi.ResourceOption{
		components.Child(ctx), components.HoldsData(ctx), m.after, pulumi.DependsOn(disk.ready),
		pulumi.ReplaceOnChanges([]string{"size"}),
		pulumi.DeleteBeforeReplace(true), // two machines must not both be main-1
		pulumi.Timeouts(&pulumi.CustomTimeouts{Delete: shutdown}),
	}
	if c.options.Keep != nil && c.options.Keep(node.Name) {
		opts = append(opts, pulumi.IgnoreChanges(madeFrom))
	}

	droplet, err := do.NewDroplet(ctx, node.Name, inputs, opts...)
	if err != nil {
		return nil, fmt.Errorf("register the droplet of %s: %w", node.Name, err)
	}
	if m.Delegated {
		c.describe(m, node, disk.ids, pulumi.DependsOn([]pulumi.Resource{droplet}))
	}
	return droplet, nil
}

// attachment is what a droplet needs to know of its disk. The lists are empty if it has none.
type attachment struct {
	ids, urns pulumi.StringArray
	ready     []pulumi.Resource // must exist before the droplet boots
}

// disk registers the disk of a node, if it has one. It adds a disk for volumes to disks.
func (c *Cloud) disk(ctx *pulumi.Context, m machines, node api.Identity, disks pulumi.Map) (attachment, error) {
	if m.DiskOf(node) == 0 {
		return attachment{ids: pulumi.StringArray{}}, nil
	}

	volume, err := c.volume(ctx, m, node)
	if err != nil {
		return attachment{}, fmt.Errorf("register the disk of %s: %w", node.Name, err)
	}
	attached := attachment{ids: pulumi.StringArray{volume.ID()}, urns: pulumi.StringArray{volume.VolumeUrn}}

	device := pulumi.Sprintf("/dev/disk/by-id/scsi-0DO_Volume_%s", volume.Name)
	if !m.EtcdDisk {
		disks[node.Name] = components.Disk(volume.ID(), device, m.DiskGiB)
		return attached, nil
	}

	config, err := c.etcdDiskConfig(ctx, components.EtcdDiskConfig(volume.ID(), device))
	attached.ready = []pulumi.Resource{config}
	return attached, err
}

// volume registers the disk for a node's volumes or etcd. Its name depends on the network, because the controllers of a new one would not
// know which volumes it has.
func (c *Cloud) volume(ctx *pulumi.Context, m machines, node api.Identity) (*do.Volume, error) {
	name := api.DiskPrefix + node.Name
	return do.NewVolume(ctx, name, &do.VolumeArgs{
		Name:        pulumi.String(api.ResourceName(m.Stack, name, components.Hyphens(c.options.CIDR))),
		Description: pulumi.Sprintf("%s: %s", name, c.description),
		Region:      pulumi.String(c.options.Region),
		Size:        pulumi.Int(m.DiskOf(node)),
	}, components.Child(ctx), components.HoldsData(ctx), pulumi.DeleteBeforeReplace(false), // its droplet still uses it
		pulumi.IgnoreChanges([]string{"description", "initialFilesystemType", "initialFilesystemLabel"})) // each would replace it
}

// pool registers an elastic group. Pools that scale by load need an agent that does not support custom images, and the
// controllers cannot resize a pool. The program therefore sets its size to Elastic.Min and ignores Elastic.Max.
//
// With a new template, a pool deletes its droplets even if the new ones do not work. So devctl first deletes the pool without them.
func (c *Cloud) pool(ctx *pulumi.Context, m machines) error {
	template := do.DropletAutoscaleDropletTemplateArgs{
		Region:           pulumi.String(c.options.Region),
		Size:             pulumi.String(m.MachineType),
		Image:            m.Artifacts.NodeImage,
		VpcUuid:          m.Network.ID,
		ProjectId:        c.project.ID(),
		SshKeys:          m.keys,
		Tags:             pulumi.ToStringArray([]string{roleTag(m.Stack, m.Role)}),
		UserData:         c.userData(m, api.Identity{Stack: m.Stack, Role: m.Role, Zone: c.options.Region}),
		WithDropletAgent: pulumi.Bool(false),
	}

	_, err := do.NewDropletAutoscale(ctx, string(m.Role), &do.DropletAutoscaleArgs{
		Name:            pulumi.String(api.ResourceName(m.Stack, string(m.Role))),
		Config:          do.DropletAutoscaleConfigArgs{TargetNumberInstances: pulumi.Int(m.Elastic.Min)},
		DropletTemplate: template,
	}, components.Child(ctx), m.after,
		// A VPC cannot be deleted while it contains a machine, and an updated pool keeps its machines until it has new
		// ones.
		pulumi.ReplaceOnChanges([]string{"dropletTemplate.vpcUuid"}),
		pulumi.DeleteBeforeReplace(true),
	)
	if err != nil {
		return fmt.Errorf("register the pool: %w", err)
	}
	return nil
}

// fingerprints returns the fingerprints that identify SSH keys on DigitalOcean. A droplet with a custom image requires
// a key, and an account can only contain each key once. The keys therefore belong to the account, and stacks do not
// create or delete them.
func fingerprints(keys []string) (pulumi.StringArray, error) {
	if len(keys) == 0 {
		return nil, errors.New("no SSH key: DigitalOcean requires one for machines from a custom image")
	}

	var prints pulumi.StringArray
	for _, line := range keys {
		key, _, _, _, err := ssh.ParseAuthorizedKey([]byte(line))
		if err != nil {
			return nil, fmt.Errorf("read SSH key %q: %w", strings.TrimSpace(line), err)
		}
		prints = append(prints, pulumi.String(ssh.FingerprintLegacyMD5(key)))
	}
	return prints, nil
}
