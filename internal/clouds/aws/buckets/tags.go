package buckets

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"

	"devctl/internal/base/lists"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/driver"
)

// planTags turns the step that keeps a bucket into one that adds missing tags, if the bucket has a rule of devctl.
func (b Bucket) planTags(ctx context.Context, keep driver.Step) (driver.Step, error) {
	if len(b.Tags) == 0 {
		return keep, nil
	}
	rules, err := b.rules(ctx)
	if err != nil || len(slices.DeleteFunc(rules, isForeign)) == 0 {
		return keep, err
	}

	_, missing, err := b.tags(ctx)
	if err != nil || len(missing) == 0 {
		return keep, err
	}
	return driver.Step{
		Action: driver.Update, What: keep.What, Details: "with the tags " + strings.Join(missing, ", "),
		Warnings: keep.Warnings, Run: b.addTags,
	}, nil
}

// tags returns the bucket's tags, and the keys of Tags that it lacks.
func (b Bucket) tags(ctx context.Context) (has []types.Tag, missing []string, err error) {
	// A refusal must not count as no tags, because the next request would remove them all.
	found, err := b.Client.S3().GetBucketTagging(ctx, &s3.GetBucketTaggingInput{Bucket: &b.Name})
	if err == nil {
		has = found.TagSet
	} else if aws.Code(err) != "NoSuchTagSet" {
		return nil, nil, fmt.Errorf("read the tags of bucket %s: %w", b.Name, aws.Cause(err))
	}

	keys := lists.Map(has, func(tag types.Tag) string { return *tag.Key })
	return has, lists.Without(slices.Sorted(maps.Keys(b.Tags)), keys), nil
}

// addTags changes no value, because several stacks may share the bucket.
func (b Bucket) addTags(ctx context.Context) error {
	if len(b.Tags) == 0 {
		return nil
	}
	all, missing, err := b.tags(ctx)
	if err != nil {
		return err
	}

	for _, key := range missing {
		all = append(all, types.Tag{Key: &key, Value: new(b.Tags[key])})
	}
	input := &s3.PutBucketTaggingInput{Bucket: &b.Name, Tagging: &types.Tagging{TagSet: all}}
	if _, err := b.Client.S3().PutBucketTagging(ctx, input, withMD5); err != nil {
		return fmt.Errorf("add tags to bucket %s: %w", b.Name, aws.Cause(err))
	}
	return nil
}
