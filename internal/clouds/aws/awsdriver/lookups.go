package awsdriver

import (
	"context"
	"fmt"
	"maps"
	"slices"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/iam"
	iamtypes "github.com/aws/aws-sdk-go-v2/service/iam/types"
	"github.com/aws/aws-sdk-go-v2/service/route53"
	dns "github.com/aws/aws-sdk-go-v2/service/route53/types"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
)

// RoleTags returns the tags of an IAM role. There are none if it does not exist.
func (a Account) RoleTags(ctx context.Context, role string) (map[string]string, error) {
	found, err := iam.NewFromConfig(a.global("iam")).ListRoleTags(ctx, &iam.ListRoleTagsInput{RoleName: &role})
	if err != nil {
		return nil, lookupError("the tags of role "+role, err)
	}
	return fromIAM(found.Tags), nil
}

// ProfileTags is RoleTags for instance profiles.
func (a Account) ProfileTags(ctx context.Context, profile string) (map[string]string, error) {
	input := &iam.ListInstanceProfileTagsInput{InstanceProfileName: &profile}
	found, err := iam.NewFromConfig(a.global("iam")).ListInstanceProfileTags(ctx, input)
	if err != nil {
		return nil, lookupError("the tags of instance profile "+profile, err)
	}
	return fromIAM(found.Tags), nil
}

func fromIAM(list []iamtypes.Tag) map[string]string {
	tags := map[string]string{}
	for _, tag := range list {
		tags[sdk.ToString(tag.Key)] = sdk.ToString(tag.Value)
	}
	return tags
}

func toIAM(tags map[string]string) (list []iamtypes.Tag) {
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		list = append(list, iamtypes.Tag{Key: &key, Value: new(tags[key])})
	}
	return list
}

// tagsByName returns the tags of a bucket, a role or an instance profile, whose ID is its name. It returns none for
// other resources.
func (a Account) tagsByName(ctx context.Context, r driver.Resource) (map[string]string, error) {
	switch r.Type {
	case typeBucket:
		return a.Client.BucketTags(ctx, r.ID)
	case typeRole:
		return a.RoleTags(ctx, r.ID)
	case typeProfile:
		return a.ProfileTags(ctx, r.ID)
	}
	return nil, nil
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
