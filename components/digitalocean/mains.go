package digitalocean

import (
	"fmt"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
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
		public, private := v[0].([]string), v[1].([]string)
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
