// Package digitalocean creates stacks on DigitalOcean. A stack has:
//   - a VPC
//   - droplets for main and data nodes, and a pool with a fixed size for workers, unless the controllers create them
//   - a reserved IP, with an optional DNS name
//   - a Spaces bucket with the files that machines need to boot
//
// DigitalOcean has no zones and no subnets, and droplets cannot choose their address. Main nodes therefore find each
// other through objects in the bucket (ignition.MainsEnv). Machines have no credentials for Spaces. Anyone with the URL
// of an object can download it, see objects.go.
package digitalocean

import (
	"fmt"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/ignition"
)

// Options are a stack's settings for DigitalOcean.
type Options struct {
	Region  string
	CIDR    string   // of the network
	Bucket  string   // of Spaces, in the same region
	Backups string   // the user's bucket for backups, or empty
	Project string   // name of the project that contains all resources
	SSHKeys []string // authorized_keys lines; at least one, and the account must contain all of them

	HostedZone string // a domain of the account; empty means that the endpoint gets no DNS name

	// Exactly one is set: the URL of a Fedora CoreOS image to import, or the ID of an imported one.
	ImageURL, ImageID string

	Daemon components.Daemon
	Images []string // references of the services' images
	// Downloads are copied to the bucket. Machines fetch the other files of snippets from their servers.
	Downloads []ignition.Remote

	// Keep reports whether this run must not replace a main or data node, although its configuration has changed. Nil
	// means none. The nodes of a role must not be replaced together, so allowing one by name keeps the others.
	Keep func(node string) bool
}

// Cloud registers the resources of one stack during one run.
type Cloud struct {
	options Options
	parts   components.Parts
	id      pulumi.StringInput // of the stack
	// description ends with the stack's ID. It finds a resource if an interrupted run has not saved it in the state.
	description pulumi.StringOutput
	project     *do.Project
	bucket      *do.SpacesBucket
	reader      *do.SpacesKey // access key that signs URLs for machines
	// ready must exist before the first machine boots.
	ready []pulumi.Resource

	// For Delegate.
	templates pulumi.Map              // see facts.DropletTemplates
	described []pulumi.ResourceOption // their dependencies
}

var _ components.Cloud = (*Cloud)(nil)

// New returns the cloud for one run.
func New(o Options) *Cloud { return &Cloud{options: o, templates: pulumi.Map{}} }

// Boot returns what machines download from the bucket.
func (c *Cloud) Boot() components.Boot {
	return components.BucketBoot(facts.DigitalOcean, c.bucketURL(), c.options.CIDR, c.options.Daemon, c.options.Downloads)
}

// ProviderVersion is the version of the provider's SDK and plugin. Package internal/engine/fakeprovider has a part of its schema.
const ProviderVersion = "4.57.0"

// afterID delays a resource that cannot contain the stack's ID until the project exists, which does. devctl only looks for
// unsaved resources if the state has this ID.
func (c *Cloud) afterID() pulumi.ResourceOption {
	return pulumi.DependsOn([]pulumi.Resource{c.project})
}

// roleTag returns the tag that firewalls use for the machines of a role. Tags belong to the account, so the tag
// contains the stack's name. Machines have no other tags: DigitalOcean would create them, and no stack could know when
// to delete them.
func roleTag(stack string, role api.Role) string { return api.ResourceName(stack, string(role)) }

// show adds resources to the stack's project.
func (c *Cloud) show(ctx *pulumi.Context, name string, urns ...pulumi.StringInput) error {
	_, err := do.NewProjectResources(ctx, name, &do.ProjectResourcesArgs{
		Project:   c.project.ID(),
		Resources: pulumi.StringArray(urns),
	}, components.Child(ctx))
	if err != nil {
		return fmt.Errorf("register the place of %s in the project: %w", name, err)
	}
	return nil
}

// bucketKey registers an access key for one bucket. Its name ends with the stack's ID, which finds it if an interrupted
// run has not saved it.
func (c *Cloud) bucketKey(ctx *pulumi.Context, stack, use string, grant do.SpacesKeyGrantArgs,
	opts ...pulumi.ResourceOption) (*do.SpacesKey, error) {
	key, err := do.NewSpacesKey(ctx, use, &do.SpacesKeyArgs{
		Name:   pulumi.Sprintf("%s-%s", api.ResourceName(stack, use), c.id),
		Grants: do.SpacesKeyGrantArray{grant},
	}, append(opts, components.Child(ctx))...)
	if err != nil {
		return nil, fmt.Errorf("register the access key %s: %w", use, err)
	}
	return key, nil
}

func readWrite(bucket pulumi.StringInput) do.SpacesKeyGrantArgs {
	return do.SpacesKeyGrantArgs{Bucket: bucket, Permission: pulumi.String("readwrite")}
}
