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
type Resource struct{ Type, Name, ID string }

// Account finds resources in the account of a stack. It has the client of the stack's cloud.
type Account struct {
	AWS          aws.Client
	DigitalOcean digitalocean.Client
}

// OpenAccount returns the account of a stack. It uses the same credentials as the AWS CLI, or the token.
func OpenAccount(ctx context.Context, spec *stacks.Spec, token string) (a Account, err error) {
	if spec.Provider == stacks.ProviderAWS {
		a.AWS, err = awsClient(ctx, spec.AWS.Region)
		return a, err
	}
	a.DigitalOcean = digitalocean.Client{API: digitalocean.DefaultAPI, Token: token}
	return a, nil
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
			made = append(made, Resource{typ, strings.TrimPrefix(r.Value, prefix), r.ID})
		}
	}
	groups, err := client.Tagged(ctx, components.TagStack, spec.Stack)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		if name, ours := strings.CutPrefix(g.Tags[components.TagMade], prefix); ours {
			made = append(made, Resource{"aws:autoscaling/group:Group", name, g.Name})
		}
	}
	// The IDs of these are their names. Nobody can list them by their tags.
	type named struct {
		Resource
		tag func(ctx context.Context, name, key string) (string, error)
	}
	all := []named{{Resource{"aws:s3/bucketV2:BucketV2", "artifacts", spec.AWS.Bucket}, client.BucketTag}}
	for _, role := range api.Roles() {
		name := api.ResourceName(spec.Stack, string(role))
		all = append(all, named{Resource{"aws:iam/role:Role", string(role), name}, client.RoleTag},
			named{Resource{"aws:iam/instanceProfile:InstanceProfile", string(role), name}, client.ProfileTag})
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
	return made, nil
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
				made = append(made, Resource{k.typ, cmp.Or(k.name, name), string(r.ID)})
				ranges = append(ranges, r.Range)
			}
		}
	}
	// Firewalls have no description. But they name the range of their VPC, which no other VPC of the account can have.
	firewalls, err := a.DigitalOcean.List(ctx, "firewalls")
	for _, f := range firewalls {
		for _, role := range api.Roles() {
			if f.Name == api.ResourceName(spec.Stack, string(role)) && slices.ContainsFunc(ranges, f.Reaches) {
				made = append(made, Resource{"digitalocean:index/firewall:Firewall", string(role), string(f.ID)})
			}
		}
	}
	return made, err
}
