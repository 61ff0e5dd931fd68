package awsdriver

import (
	"context"
	"strings"

	"devctl/components"
	"devctl/internal/api"
	"devctl/internal/aws"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// Account implements driver.Account.
type Account struct{ Client aws.Client }

// Unmarked names the stack's bucket, which gets its tags with a second request.
func (a Account) Unmarked(ctx context.Context, spec *stacks.Spec, known []driver.Resource, _ bool) ([]driver.Unmarked, error) {
	return driver.UnmarkedBucket(ctx, spec.AWS.Bucket, "run `aws s3 rb s3://"+spec.AWS.Bucket+"`", known, a.Client.EmptyBucket)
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

// Unsaved finds resources by their tags.
func (a Account) Unsaved(ctx context.Context, spec *stacks.Spec, id string, saved []driver.Resource) ([]driver.Resource, error) {
	client := a.Client
	var made []driver.Resource
	prefix := components.Made(id, "")
	found, err := client.Resources(ctx, components.TagMade, prefix)
	if err != nil {
		return nil, err
	}
	for _, r := range found {
		if typ, known := ec2Types[r.Type]; known {
			made = append(made, driver.Resource{Type: typ, Name: strings.TrimPrefix(r.Value, prefix), ID: r.ID})
		}
	}
	groups, err := client.Tagged(ctx, components.TagStack, spec.Stack)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		if name, ours := strings.CutPrefix(g.Tags[components.TagMade], prefix); ours {
			made = append(made, driver.Resource{Type: "aws:autoscaling/group:Group", Name: name, ID: g.Name})
		}
	}
	// The IDs of these are their names. Nobody can list them by their tags.
	type named struct {
		driver.Resource
		tag func(ctx context.Context, name, key string) (string, error)
	}
	all := []named{{driver.Resource{Type: "aws:s3/bucketV2:BucketV2", Name: "artifacts", ID: spec.AWS.Bucket}, client.BucketTag}}
	for _, role := range api.Roles() {
		name := api.ResourceName(spec.Stack, string(role))
		all = append(all, named{driver.Resource{Type: "aws:iam/role:Role", Name: string(role), ID: name}, client.RoleTag},
			named{driver.Resource{Type: "aws:iam/instanceProfile:InstanceProfile", Name: string(role), ID: name}, client.ProfileTag})
	}
	for _, r := range all {
		if driver.Has(saved, r.Type, r.Name) {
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
	parts, err := a.parts(ctx, spec, prefix, made, saved)
	return driver.Unsaved(append(made, parts...), saved), err
}
