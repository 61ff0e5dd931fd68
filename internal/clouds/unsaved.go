package clouds

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"devctl/components"
	"devctl/internal/api"
	"devctl/internal/aws"
	"devctl/internal/digitalocean"
	"devctl/stacks"
)

// Resource is a resource of a cloud, with its type and name in the program.
type Resource struct {
	Type, Name, ID string
	Address        string // of an Elastic IP in the state
}

// Account finds resources in the account of a stack.
type Account struct {
	AWS          aws.Client // on DigitalOcean, for Spaces
	DigitalOcean digitalocean.Client
}

// OpenAccount returns the account of a stack. It uses the same credentials as the AWS CLI, or the token and the key for Spaces.
func OpenAccount(ctx context.Context, spec *stacks.Spec, token string, spacesKey func(context.Context) (id, secret string, err error)) (Account, error) {
	region, _ := spec.Bucket()
	client, err := Buckets(ctx, api.Platform(spec.Provider), region, spacesKey)
	return Account{AWS: client, DigitalOcean: digitalocean.Client{API: digitalocean.DefaultAPI, Token: token}}, err
}

// Unmarked names unused resources that an interrupted update may have created, but that cannot show their owner. A reserved IP has
// no tags. A bucket has none on DigitalOcean, and gets them with a second request on AWS.
//
// known are the stack's own resources. With all, it also looks for a second address, which a repeated request creates.
func (a Account) Unmarked(ctx context.Context, spec *stacks.Spec, known []Resource, all bool) (names []string, err error) {
	unknown := func(id string) bool { return !slices.ContainsFunc(known, func(r Resource) bool { return r.ID == id }) }
	region, bucket := spec.Bucket()
	if unknown(bucket) {
		empty, err := a.AWS.EmptyBucket(ctx, bucket)
		if err != nil {
			return nil, err
		}
		if empty {
			names = append(names, "the empty bucket "+bucket)
		}
	}
	if spec.Provider != stacks.ProviderDigitalOcean || !all && has(known, "digitalocean:index/reservedIp:ReservedIp", "endpoint") {
		return names, nil
	}
	addresses, err := a.DigitalOcean.ReservedIPs(ctx)
	for _, r := range addresses {
		if r.Droplet == nil && r.Region.Slug == region && unknown(r.IP) {
			names = append(names, "the unassigned reserved IP "+r.IP)
		}
	}
	return names, err
}

// Unsaved returns the resources of a stack that are not in its state. An update leaves them behind if it is killed before
// the cloud answers, or if a request takes effect but fails. Their tags or descriptions contain id, see
// components.StackID. So they do not belong to another stack with the same name. saved are the resources in the state.
func (a Account) Unsaved(ctx context.Context, spec *stacks.Spec, id string, saved []Resource) ([]Resource, error) {
	made := a.madeOnAWS
	if spec.Provider == stacks.ProviderDigitalOcean {
		made = a.madeOnDigitalOcean
	}
	found, err := made(ctx, spec, id, saved)
	return unsaved(found, saved), err
}

// unsaved returns the resources that are not in the state. If the state has another resource with the same name, the name
// gets the ID as a suffix. The next update then deletes the resource, because the program does not contain it.
func unsaved(made, saved []Resource) []Resource {
	var left []Resource
	for _, r := range made {
		same := func(s Resource) bool { return s.Type == r.Type && s.ID == r.ID }
		if slices.ContainsFunc(saved, same) {
			continue
		}
		if has(saved, r.Type, r.Name) || has(left, r.Type, r.Name) {
			r.Name += "-" + r.ID
		}
		left = append(left, r)
	}
	return left
}

func has(all []Resource, typ, name string) bool {
	return slices.ContainsFunc(all, func(r Resource) bool { return r.Type == typ && r.Name == name })
}

// ec2Types are the types of the program's resources by their names in EC2.
var ec2Types = map[string]string{
	"elastic-ip":        "aws:ec2/eip:Eip",
	"internet-gateway":  "aws:ec2/internetGateway:InternetGateway",
	"launch-template":   "aws:ec2/launchTemplate:LaunchTemplate",
	"network-interface": "aws:ec2/networkInterface:NetworkInterface",
	"route-table":       "aws:ec2/routeTable:RouteTable",
	"security-group":    "aws:ec2/securityGroup:SecurityGroup",
	"subnet":            "aws:ec2/subnet:Subnet",
	"volume":            "aws:ebs/volume:Volume",
	"vpc":               "aws:ec2/vpc:Vpc",
	"vpc-endpoint":      "aws:ec2/vpcEndpoint:VpcEndpoint",
}

func (a Account) madeOnAWS(ctx context.Context, spec *stacks.Spec, id string, saved []Resource) ([]Resource, error) {
	client := a.AWS
	var made []Resource
	prefix := components.Made(id, "")
	found, err := client.Resources(ctx, components.TagMade, prefix)
	if err != nil {
		return nil, err
	}
	for _, r := range found {
		if typ, known := ec2Types[r.Type]; known {
			made = append(made, Resource{Type: typ, Name: strings.TrimPrefix(r.Value, prefix), ID: r.ID})
		}
	}
	groups, err := client.Tagged(ctx, components.TagStack, spec.Stack)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		if name, ours := strings.CutPrefix(g.Tags[components.TagMade], prefix); ours {
			made = append(made, Resource{Type: "aws:autoscaling/group:Group", Name: name, ID: g.Name})
		}
	}
	// The IDs of these are their names. Nobody can list them by their tags.
	type named struct {
		Resource
		tag func(ctx context.Context, name, key string) (string, error)
	}
	all := []named{{Resource{Type: "aws:s3/bucketV2:BucketV2", Name: "artifacts", ID: spec.AWS.Bucket}, client.BucketTag}}
	for _, role := range api.Roles() {
		name := api.ResourceName(spec.Stack, string(role))
		all = append(all, named{Resource{Type: "aws:iam/role:Role", Name: string(role), ID: name}, client.RoleTag},
			named{Resource{Type: "aws:iam/instanceProfile:InstanceProfile", Name: string(role), ID: name}, client.ProfileTag})
	}
	for _, r := range all {
		if has(saved, r.Type, r.Name) {
			continue
		}
		value, err := r.tag(ctx, r.ID, components.TagMade)
		if err != nil {
			return nil, err
		}
		if value == components.Made(id, r.Name) {
			made = append(made, r.Resource)
		}
	}
	parts, err := a.partsOnAWS(ctx, spec, prefix, made, saved)
	return append(made, parts...), err
}

// madeOnDigitalOcean finds resources by their descriptions. Droplets are found by their network.
func (a Account) madeOnDigitalOcean(ctx context.Context, spec *stacks.Spec, id string, _ []Resource) ([]Resource, error) {
	type kind struct{ list, typ, name string }
	kinds := []kind{
		{"vpcs", "digitalocean:index/vpc:Vpc", "network"},
		{"projects", "digitalocean:index/project:Project", "project"},
		{"images", "digitalocean:index/customImage:CustomImage", "coreos"},
	}
	if spec.Nodes.Data.Disk > 0 { // other stacks' tokens need no scope for them
		kinds = append(kinds, kind{"volumes", "digitalocean:index/volume:Volume", ""})
	}
	var made []Resource
	var ranges []string
	for _, k := range kinds {
		all, err := a.DigitalOcean.List(ctx, k.list)
		if err != nil {
			return nil, err
		}
		for _, r := range all {
			if strings.HasSuffix(r.Description, id) {
				name, _, _ := strings.Cut(r.Description, ":") // of a disk
				made = append(made, Resource{Type: k.typ, Name: cmp.Or(k.name, name), ID: string(r.ID)})
				ranges = append(ranges, r.Range)
			}
		}
	}
	keys, err := a.DigitalOcean.List(ctx, "spaces/keys")
	if err != nil {
		return nil, err
	}
	for _, k := range keys {
		if k.Name == api.ResourceName(spec.Stack, "reader", id) {
			// Only the lost answer had the key's secret. The program does not contain this name, so the next run deletes the key.
			made = append(made, Resource{Type: "digitalocean:index/spacesKey:SpacesKey", Name: "reader-" + k.AccessKey, ID: k.AccessKey})
		}
	}
	// Firewalls have no description. But they name the range of their VPC, which no other VPC of the account can have.
	firewalls, err := a.DigitalOcean.List(ctx, "firewalls")
	for _, f := range firewalls {
		for _, role := range api.Roles() {
			if f.Name == api.ResourceName(spec.Stack, string(role)) && slices.ContainsFunc(ranges, f.Reaches) {
				made = append(made, Resource{Type: "digitalocean:index/firewall:Firewall", Name: string(role), ID: string(f.ID)})
			}
		}
	}
	return made, err
}
