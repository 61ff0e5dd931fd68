// Package aws creates stacks on AWS. A stack has:
//   - a VPC with a public subnet in each zone
//   - autoscaling groups
//   - an Elastic IP
//   - a private bucket with the files that machines need to boot
//
// Each main and data node has a slot. A slot is an autoscaling group with one machine in the slot's zone. Its launch
// template names the slot's own network interface, so every machine in the slot gets the same address and name. AWS
// replaces a machine if it dies, but never because of a change: devctl does that. The workers are one elastic group.
//
// To keep the network simple and cheap:
//   - There is no NAT gateway. Data nodes only have a public address if their containers need one. They reach the bucket
//     through the VPC's endpoint for S3. You reach them through a main node.
//   - The endpoint's address belongs to the stack, but the program does not assign it to a machine. The load balancers
//     move it.
//   - There is no network ACL, because the security groups contain all rules.
package aws

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
	"devctl/ignition"
)

// Options are a stack's settings for AWS.
type Options struct {
	Region     string
	CIDR       string // of the network
	Bucket     string
	Release    string // of Fedora CoreOS
	HostedZone string // ID; empty means that the endpoint gets no DNS name
	Backups    string // existing bucket for backups, or ""
	RootGiB    int    // disk of main nodes and workers
	DataGiB    int    // disk of data nodes
	// RulesPerGroup is the account's quota of rules in a security group. 0 means that of a new account.
	RulesPerGroup int
	// Architecture is that of the machines and of Daemon: amd64 or arm64. Empty means amd64.
	Architecture string

	Tags components.Tags // for all resources, in addition to devctl's own
	// ForeignTags returns the tags that others have added to a resource, which an update would otherwise remove.
	// kind is the last part of its type, such as Vpc. The function may be nil.
	ForeignTags func(kind, name string) []components.ForeignTag
	// PermissionsBoundary is the ARN of the policy that limits all roles, or "".
	PermissionsBoundary string

	Daemon components.Daemon
	Images []string // references of the services' images
	// Downloads are copied to the bucket. Machines fetch the other files of snippets from their servers.
	Downloads []ignition.Remote
	// RoleImages are the names of the images that each role may download. Nil means images.OfRole.
	RoleImages map[api.Role][]string
}

// Cloud registers the resources of one stack during one run.
type Cloud struct {
	options  Options
	parts    components.Parts
	provider pulumi.ResourceOrInvokeOption // of the network
	id       pulumi.StringInput            // of the stack
	egress   bool                          // the spec says where containers can connect
	// publicData and zoneLeaves are as in components.NetworkArgs.
	publicData, zoneLeaves bool

	network pulumi.Resource // the VPC
	vpc     pulumi.IDOutput
	subnets map[string]pulumi.IDOutput // by zone
	current pulumi.StringArray         // subnets of the zones in the spec, for workers
	groups  map[api.Role]pulumi.IDOutput
	out     pulumi.Resource     // the internet connection
	s3      pulumi.StringOutput // ID of the list with S3's addresses in the region
	bucket  pulumi.StringOutput
	store   pulumi.Resource   // the bucket
	guards  []pulumi.Resource // must exist before the first object in the bucket
	// ready must exist before the first machine boots. Ignition retries if a server does not respond, but not if access
	// is denied.
	ready []pulumi.Resource
}

var _ components.Cloud = (*Cloud)(nil)

// New returns the cloud for one run.
func New(o Options) *Cloud {
	return &Cloud{options: o, subnets: map[string]pulumi.IDOutput{}, groups: map[api.Role]pulumi.IDOutput{}}
}

// Boot returns what machines download from the bucket.
func (c *Cloud) Boot() components.Boot {
	url := facts.Of(facts.AWS).BucketURL(c.options.Region, c.options.Bucket)
	return components.BucketBoot(facts.AWS, url, c.options.CIDR, c.options.Daemon, c.options.Downloads)
}

// child returns the options that every resource needs.
func (c *Cloud) child(ctx *pulumi.Context) pulumi.ResourceOption {
	if components.Provider(ctx, facts.AWS) != nil { // the resource inherits it
		return components.Child(ctx)
	}
	return pulumi.Composite(c.provider, components.Child(ctx))
}
