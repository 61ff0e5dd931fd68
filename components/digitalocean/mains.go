package digitalocean

import (
	"fmt"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
	"devctl/ignition"
	"devctl/internal/api/directory"
)

// etcdDiskKey is the path of the config with which a main node mounts its disk.
const etcdDiskKey = folderConfig + "/etcd-disk.ign"

func (c *Cloud) etcdDiskConfig(ctx *pulumi.Context, config pulumi.StringOutput) (pulumi.Resource, error) {
	return c.object(ctx, "main-disk", &do.SpacesBucketObjectArgs{
		Key:          pulumi.String(etcdDiskKey),
		Content:      config,
		ContentType:  pulumi.String("application/json"),
		CacheControl: pulumi.String(alwaysAskAgain),
	})
}

// publish uploads the addresses of the main nodes for access files, and returns their URL.
func (c *Cloud) publish(ctx *pulumi.Context, mains []api.Identity, group components.NodeGroup) (string, error) {
	content := pulumi.All(group.Addresses, group.Inside).ApplyT(func(v []any) (string, error) {
		public := v[0].([]string)
		private := v[1].([]string)
		all := directory.Addresses{Nodes: map[string]string{}}
		for i, node := range mains {
			all.Controllers = append(all.Controllers, fmt.Sprint(public[i], ":", api.ControllerPort))
			all.Nodes[node.Name] = private[i]
		}
		return encode(all)
	}).(pulumi.StringOutput)

	key := components.Registry(c.options.CIDR) + "/" + directory.Object
	_, err := c.object(ctx, directory.Resource, &do.SpacesBucketObjectArgs{
		Key:          pulumi.String(key),
		Content:      content,
		ContentType:  pulumi.String("application/json"),
		CacheControl: pulumi.String(alwaysAskAgain),
	})
	return c.bucketURL() + "/" + key, err
}

// register uploads what main nodes can only know after they are created. Other nodes find them there as well.
func (c *Cloud) register(ctx *pulumi.Context, mains []api.Identity, droplets []*do.Droplet) error {
	var addresses, ids pulumi.StringArray
	for _, d := range droplets {
		addresses = append(addresses, d.Ipv4AddressPrivate)
		ids = append(ids, d.ID().ToStringOutput())
	}
	known := pulumi.All(addresses, ids)

	list := known.ApplyT(func(v []any) (string, error) {
		return ignition.MainsEnv(peers(mains, v[0].([]string)))
	}).(pulumi.StringOutput)
	if err := c.registryEntry(ctx, "mains", api.RegistryMains, list); err != nil {
		return err
	}

	// Only machines on this list may found a cluster. Later main nodes join it. Ignored properties do not change
	// even if an object is replaced, so an object in another folder must be another resource.
	founders := known.ApplyT(func(v []any) (string, error) {
		return ignition.FoundersEnv(peers(mains, v[0].([]string)), v[1].([]string))
	}).(pulumi.StringOutput)
	name := "founders-" + sum(c.bucketURL() + "/" + components.Registry(c.options.CIDR))[:components.HashLength]
	return c.registryEntry(ctx, name, api.RegistryFounders, founders, pulumi.IgnoreChanges([]string{"content"}))
}

func peers(mains []api.Identity, addresses []string) []api.Peer {
	all := make([]api.Peer, len(mains))
	for i, node := range mains {
		all[i] = api.Peer{Name: node.Name, Address: addresses[i]}
	}
	return all
}

// registryEntry uploads a file of variables to the network's registry.
func (c *Cloud) registryEntry(ctx *pulumi.Context, name, key string, content pulumi.StringOutput,
	opts ...pulumi.ResourceOption) error {
	_, err := c.object(ctx, name, &do.SpacesBucketObjectArgs{
		Key:          pulumi.String(components.Registry(c.options.CIDR) + "/" + key),
		Content:      content,
		ContentType:  pulumi.String(typeEnv),
		CacheControl: pulumi.String(alwaysAskAgain),
	}, opts...)
	return err
}
