package awsdriver

import (
	"context"
	"fmt"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/iam"
	iamtypes "github.com/aws/aws-sdk-go-v2/service/iam/types"
	"github.com/aws/aws-sdk-go-v2/service/route53"
	dns "github.com/aws/aws-sdk-go-v2/service/route53/types"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/aws"
)

// RoleTag returns the value of an IAM role's tag. It is empty if the role or the tag does not exist.
func (a Account) RoleTag(ctx context.Context, role, key string) (string, error) {
	found, err := iam.NewFromConfig(a.global("iam")).ListRoleTags(ctx, &iam.ListRoleTagsInput{RoleName: &role})
	if err != nil {
		return "", lookupError("the tag "+key, err)
	}
	return valueOf(found.Tags, key), nil
}

// ProfileTag is RoleTag for instance profiles.
func (a Account) ProfileTag(ctx context.Context, profile, key string) (string, error) {
	found, err := iam.NewFromConfig(a.global("iam")).ListInstanceProfileTags(ctx, &iam.ListInstanceProfileTagsInput{InstanceProfileName: &profile})
	if err != nil {
		return "", lookupError("the tag "+key, err)
	}
	return valueOf(found.Tags, key), nil
}

func valueOf(tags []iamtypes.Tag, key string) string {
	tag, _ := lists.Find(tags, func(tag iamtypes.Tag) bool { return sdk.ToString(tag.Key) == key })
	return sdk.ToString(tag.Value)
}

// addresses returns the addresses in a name's A record. There are none if the record or the zone is missing or cannot be read.
func (a Account) addresses(ctx context.Context, zone, name string) (all []string, err error) {
	found, err := route53.NewFromConfig(a.global("route53")).ListResourceRecordSets(ctx, &route53.ListResourceRecordSetsInput{
		HostedZoneId: &zone, StartRecordName: &name, StartRecordType: dns.RRTypeA, MaxItems: new(int32(1)),
	})
	if err != nil {
		return nil, lookupError(name+" in Route 53", err)
	}
	for _, set := range found.ResourceRecordSets {
		if sdk.ToString(set.Name) != name+"." || set.Type != dns.RRTypeA { // the list starts at the next record
			continue
		}
		for _, r := range set.ResourceRecords {
			all = append(all, sdk.ToString(r.Value))
		}
	}
	return all, nil
}

// global returns the configuration for a service without regions.
func (a Account) global(service string) sdk.Config {
	a.Client.Region = globalRegion
	return a.Client.Config(service)
}

// lookupError returns nil if a resource is missing or cannot be read.
func lookupError(what string, err error) error {
	if aws.RefusedForGood(err) {
		return nil
	}
	return fmt.Errorf("look up %s: %w", what, aws.Cause(err))
}
