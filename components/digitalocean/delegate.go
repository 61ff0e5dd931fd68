package digitalocean

import (
	"cmp"
	"encoding/json"
	"fmt"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
)

var _ components.Delegator = (*Cloud)(nil)

// describe adds the template of a node, or of all workers if id has no name.
func (c *Cloud) describe(m machines, id api.Identity, volumes pulumi.StringArray, after pulumi.ResourceOption) {
	name := cmp.Or(id.Name, string(id.Role))
	c.described = append(c.described, after)

	known := pulumi.All(m.Artifacts.NodeImage, m.Network.ID, m.keys, c.userData(m, id), volumes)
	c.templates[name] = known.ApplyT(func(v []any) any {
		return facts.DropletTemplate{
			Name:     api.ResourceName(m.Stack, name),
			Region:   c.options.Region,
			Size:     m.MachineType,
			Tag:      roleTag(m.Stack, m.Role),
			Image:    v[0].(string),
			Network:  v[1].(string),
			SSHKeys:  v[2].([]string),
			UserData: v[3].(string),
			Volumes:  v[4].([]string),
		}
	})
}

// Delegate uploads the templates of all droplets, and creates the controllers' access key.
//
// The object depends on the droplets. So it lists a new node only after the node exists, and drops a node before it is deleted.
func (c *Cloud) Delegate(ctx *pulumi.Context, stack string) (pulumi.StringOutput, error) {
	registry := components.Registry(c.options.CIDR)
	_, err := c.object(ctx, facts.FleetObject, &do.SpacesBucketObjectArgs{
		Key:          pulumi.String(registry + "/" + facts.FleetObject),
		Content:      pulumi.ToSecret(c.templates.ToMapOutput().ApplyT(encode[map[string]any])).(pulumi.StringOutput),
		Acl:          pulumi.String(aclPrivate),
		ContentType:  pulumi.String("application/json"),
		CacheControl: pulumi.String(alwaysAskAgain),
	}, c.described...)
	if err != nil {
		return pulumi.StringOutput{}, err
	}

	key, err := c.bucketKey(ctx, stack, "controllers", readWrite(c.bucket.Name))
	if err != nil {
		return pulumi.StringOutput{}, err
	}

	access := pulumi.All(key.AccessKey, key.SecretKey).ApplyT(func(v []any) (string, error) {
		return encode(facts.FleetAccess{
			Region: c.options.Region, Bucket: c.options.Bucket, Registry: registry,
			AccessKey: v[0].(string), SecretKey: v[1].(string),
		})
	})
	return pulumi.ToSecret(access).(pulumi.StringOutput), nil
}

func encode[T any](value T) (string, error) {
	text, err := json.Marshal(value)
	if err != nil {
		return "", fmt.Errorf("encode %T: %w", value, err)
	}
	return string(text), nil
}
