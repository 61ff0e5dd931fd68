package awsdriver

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/components"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
	"devctl/internal/pki"
	"devctl/stacks"
)

// Account implements driver.Account.
type Account struct{ Client aws.Client }

// Unmarked names the stack's bucket if it has no tags and may belong to someone else, see ownsUntagged.
func (a Account) Unmarked(ctx context.Context, spec *stacks.Spec, known []driver.Resource, _ bool) ([]driver.Unmarked, error) {
	return driver.UnmarkedBucket(ctx, spec.AWS.Bucket, "run `aws s3 rb s3://"+spec.AWS.Bucket+"`", known, a.Client.EmptyBucket)
}

// Types of resources that cannot be listed by their tags.
const (
	typeBucket  = "aws:s3/bucketV2:BucketV2"
	typeRole    = "aws:iam/role:Role"
	typeProfile = "aws:iam/instanceProfile:InstanceProfile"
)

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
	prefix := components.Made(id, "")
	made, err := a.marked(ctx, spec.Stack, prefix)
	if err != nil {
		return nil, err
	}

	for _, r := range namedResources(spec) {
		if driver.Has(saved, r.Type, r.Name) {
			continue
		}
		tags, err := a.tagsByName(ctx, r)
		if err != nil {
			return nil, err
		}

		mark := tags[components.TagMade]
		ours := mark == prefix+r.Name
		if mark == "" && r.Type == typeBucket {
			if ours, err = a.ownsUntagged(ctx, spec, made, saved); err != nil {
				return nil, fmt.Errorf("find the owner of bucket %s: %w", r.ID, err)
			}
		}
		if ours {
			made = append(made, r)
		}
	}

	parts, err := a.parts(ctx, spec, prefix, made, saved)
	if err != nil {
		return nil, fmt.Errorf("look for rules, routes and records: %w", err)
	}
	return driver.Unsaved(append(made, parts...), saved), nil
}

// marked returns the resources of EC2 and the autoscaling groups whose components.TagMade begins with prefix.
func (a Account) marked(ctx context.Context, stack, prefix string) (made []driver.Resource, _ error) {
	found, err := a.Client.Resources(ctx, components.TagMade, prefix)
	if err != nil {
		return nil, fmt.Errorf("look for resources with the tag %s: %w", components.TagMade, err)
	}
	for _, r := range found {
		if typ, known := ec2Types[r.Type]; known {
			made = append(made, driver.Resource{Type: typ, Name: strings.TrimPrefix(r.Value, prefix), ID: r.ID})
		}
	}

	groups, err := a.Client.Tagged(ctx, components.TagStack, stack)
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		if name, ours := strings.CutPrefix(g.Tags[components.TagMade], prefix); ours {
			made = append(made, driver.Resource{Type: typeGroup, Name: name, ID: g.Name})
		}
	}
	return made, nil
}

// namedResources returns the resources of a spec whose IDs are their names.
func namedResources(spec *stacks.Spec) []driver.Resource {
	all := []driver.Resource{{Type: typeBucket, Name: "artifacts", ID: spec.AWS.Bucket}}
	for _, role := range api.Roles() {
		id := api.ResourceName(spec.Stack, string(role))
		all = append(all,
			driver.Resource{Type: typeRole, Name: string(role), ID: id},
			driver.Resource{Type: typeProfile, Name: string(role), ID: id})
	}
	return all
}

// ownsUntagged reports whether the stack has created the spec's bucket, which gets its tags with a second request. The bucket must be
// empty, have the stack's name in its own, and be newer than the stack's authority. No other stack with this name may have a
// network in the region. made are the stack's own resources.
func (a Account) ownsUntagged(ctx context.Context, spec *stacks.Spec, made, saved []driver.Resource) (bool, error) {
	name := spec.AWS.Bucket
	i := slices.IndexFunc(saved, func(r driver.Resource) bool { return r.Type == components.AuthorityType })
	if i < 0 || !strings.HasPrefix(name, api.ResourceName(spec.Stack)+"-") {
		return false, nil
	}
	if empty, err := a.Client.EmptyBucket(ctx, name); !empty {
		return false, err
	}

	cert, _ := saved[i].Properties["caCert"].(string)
	expires, err := pki.Pair{Cert: cert}.Expires()
	if err != nil {
		return false, fmt.Errorf("read the stack's authority: %w", err)
	}
	if created, err := a.Client.BucketCreated(ctx, name); err != nil || created.Before(expires.Add(-pki.AuthorityValidity)) {
		return false, err
	}

	all, err := a.Client.Resources(ctx, components.TagStack, spec.Stack)
	foreign := func(r aws.Resource) bool {
		return r.Type == "vpc" && r.Value == spec.Stack && !driver.HasID(made, r.ID)
	}
	return err == nil && !slices.ContainsFunc(all, foreign), err
}
