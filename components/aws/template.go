package aws

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/autoscaling"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/s3"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/ignition"
)

// template registers the launch template of machines. Each change creates a new version. The returned value names the
// version, so that devctl can compare it with those of the machines.
func (c *Cloud) template(ctx *pulumi.Context, g *group, id api.Identity, owned components.Tags,
	nic ec2.LaunchTemplateNetworkInterfaceArgs) (*autoscaling.GroupLaunchTemplateArgs, error) {
	name := cmp.Or(id.Name, string(id.Role))
	data, err := c.userData(ctx, g, id, name)
	if err != nil {
		return nil, err
	}

	size := c.options.RootGiB
	if g.Role == api.RoleData {
		size = c.options.DataGiB
	}

	template, err := ec2.NewLaunchTemplate(ctx, name, &ec2.LaunchTemplateArgs{
		Name:                 pulumi.String(api.ResourceName(g.Stack, name)),
		UpdateDefaultVersion: pulumi.Bool(true),
		ImageId:              g.Artifacts.NodeImage,
		InstanceType:         pulumi.String(g.MachineType),
		IamInstanceProfile:   ec2.LaunchTemplateIamInstanceProfileArgs{Arn: g.profile},
		UserData:             pulumi.String(base64.StdEncoding.EncodeToString(data)),
		BlockDeviceMappings:  ec2.LaunchTemplateBlockDeviceMappingArray{disk(size)},
		NetworkInterfaces:    ec2.LaunchTemplateNetworkInterfaceArray{nic},
		// With one hop, a program in a container with its own network cannot get the machine's credentials.
		MetadataOptions: ec2.LaunchTemplateMetadataOptionsArgs{
			HttpEndpoint:            pulumi.String("enabled"),
			HttpTokens:              pulumi.String("required"),
			HttpPutResponseHopLimit: pulumi.Int(1),
		},
		TagSpecifications: c.launchTags(g, owned),
		Tags:              c.tags("LaunchTemplate", name, owned),
	}, c.child(ctx))
	if err != nil {
		return nil, fmt.Errorf("register the launch template of %s: %w", name, err)
	}

	version := pulumi.Sprintf("%d", template.LatestVersion)
	return &autoscaling.GroupLaunchTemplateArgs{Id: template.ID(), Version: version}, nil
}

// userData returns the user data of a machine. If it is too large even when compressed, the config goes to the bucket,
// and the user data only contains a pointer.
func (c *Cloud) userData(ctx *pulumi.Context, g *group, id api.Identity, name string) ([]byte, error) {
	config, err := ignition.CloudMachine([]byte(g.Config), ignition.Source{URL: c.url(secretsKey(g.Role))}, id)
	if err != nil {
		return nil, fmt.Errorf("render the config of %s: %w", name, err)
	}
	if config, err = ignition.WithLayer(config, g.layer); err != nil {
		return nil, fmt.Errorf("add the disk to the config of %s: %w", name, err)
	}

	digest := sha256.Sum256(config)
	sum := hex.EncodeToString(digest[:])
	key := fmt.Sprintf("%s/%s/%s-%s.ign", folderConfig, g.Role, name, sum[:components.HashLength])
	data, err := ignition.UserData(config, facts.Of(facts.AWS).UserData, ignition.Source{URL: c.url(key), SHA256: sum})
	if err != nil {
		return nil, fmt.Errorf("pack the user data of %s: %w", name, err)
	}
	if data.Form != ignition.Pointer {
		return data.Data, nil
	}

	object, err := c.object(ctx, name+"-config", &s3.BucketObjectv2Args{
		Key:         pulumi.String(key),
		Content:     pulumi.String(config),
		ContentType: pulumi.String(components.TypeIgnition),
	}, c.guards)
	if err != nil {
		return nil, err
	}
	g.ready = append(g.ready, object)
	return data.Data, nil
}

// rootDevice is the name of the disk in the Fedora CoreOS image.
const rootDevice = "/dev/xvda"

// disk returns the root disk of a machine. It is deleted with the machine. Redis has no separate disk:
//   - A disk that is kept would contain older data than the other members of the shard. A new machine copies their data
//     anyway.
//   - A disk that is deleted with the machine would be hard to find, because the names of disks are not known in
//     advance.
func disk(gib int) ec2.LaunchTemplateBlockDeviceMappingArgs {
	return ec2.LaunchTemplateBlockDeviceMappingArgs{
		DeviceName: pulumi.String(rootDevice),
		Ebs: ec2.LaunchTemplateBlockDeviceMappingEbsArgs{
			VolumeType:          pulumi.String("gp3"),
			VolumeSize:          pulumi.Int(gib),
			Encrypted:           pulumi.String("true"),
			DeleteOnTermination: pulumi.String("true"),
		},
	}
}
