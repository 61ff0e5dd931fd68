package aws

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/aws/aws-sdk-go-v2/service/s3/types"
)

// Expiry says that a bucket deletes objects, or moves them to an archive where they cannot be read.
type Expiry struct {
	Prefix string // s3://bucket/ and the start of their keys
	Days   int    // at least 1
}

// rule is a lifecycle rule for the objects whose URLs have a prefix.
type rule struct {
	types.LifecycleRule
	prefix string
}

// rules returns the enabled rules of a bucket for objects without tags.
func (c Client) rules(ctx context.Context, bucket string) (all []rule, err error) {
	found, err := c.S3().GetBucketLifecycleConfiguration(ctx, &s3.GetBucketLifecycleConfigurationInput{Bucket: &bucket})
	if Code(err) == "NoSuchLifecycleConfiguration" || refusedWith(err, http.StatusNotImplemented) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("read the rules of bucket %s (s3:GetLifecycleConfiguration): %w", bucket, Cause(err))
	}
	for _, r := range found.Rules {
		filter := cmp.Or(r.Filter, &types.LifecycleRuleFilter{})
		and := cmp.Or(filter.And, &types.LifecycleRuleAndOperator{})
		if r.Status != types.ExpirationStatusEnabled || filter.Tag != nil || len(and.Tags) > 0 {
			continue
		}
		//lint:ignore SA1019 older rules have their prefix there
		prefix := aws.ToString(cmp.Or(and.Prefix, filter.Prefix, r.Prefix))
		all = append(all, rule{r, "s3://" + bucket + "/" + prefix})
	}
	return all, nil
}

// Expiries returns what the lifecycle rules do to objects without tags, in the bucket of s3://bucket/folder.
func (c Client) Expiries(ctx context.Context, folder string) (all []Expiry, err error) {
	bucket, _, err := split(folder)
	if err != nil {
		return nil, err
	}
	rules, err := c.rules(ctx, bucket)
	for _, rule := range rules {
		if e := rule.Expiration; e != nil && (aws.ToInt32(e.Days) > 0 || e.Date != nil) {
			all = append(all, Expiry{rule.prefix, daysUntil(e.Days, e.Date)})
		}
		for _, t := range rule.Transitions {
			if t.StorageClass == types.TransitionStorageClassGlacier || t.StorageClass == types.TransitionStorageClassDeepArchive {
				all = append(all, Expiry{rule.prefix, daysUntil(t.Days, t.Date)})
			}
		}
	}
	return all, err
}

// KeepsVersions reports whether the deleted objects of s3://bucket/folder stay forever, as old versions.
func (c Client) KeepsVersions(ctx context.Context, folder string) (bool, error) {
	bucket, _, err := split(folder)
	if err != nil {
		return false, err
	}
	versions, err := c.S3().GetBucketVersioning(ctx, &s3.GetBucketVersioningInput{Bucket: &bucket})
	if err != nil || versions.Status != types.BucketVersioningStatusEnabled {
		return false, Cause(err)
	}
	rules, err := c.rules(ctx, bucket)
	deletes := func(r rule) bool {
		return r.NoncurrentVersionExpiration != nil && strings.HasPrefix(folder+"/", r.prefix)
	}
	return err == nil && !slices.ContainsFunc(rules, deletes), err
}

// daysUntil returns when an action hits a new object. Buckets apply their rules once a day.
func daysUntil(days *int32, date *time.Time) int {
	if date != nil {
		return max(1, int(time.Until(*date).Hours()/24))
	}
	return max(1, int(aws.ToInt32(days)))
}

// Expires returns when a lifecycle rule deletes an object (s3://bucket/key), or the zero time if the bucket names none.
// Unlike Expiries, it only needs the right to read the object.
func (c Client) Expires(ctx context.Context, object string) (time.Time, error) {
	bucket, key, err := split(object)
	if err != nil {
		return time.Time{}, err
	}
	found, err := c.S3().HeadObject(ctx, &s3.HeadObjectInput{Bucket: &bucket, Key: &key})
	if err != nil {
		return time.Time{}, Cause(err)
	}
	_, rest, named := strings.Cut(aws.ToString(found.Expiration), `expiry-date="`)
	if !named {
		return time.Time{}, nil
	}
	date, _, _ := strings.Cut(rest, `"`)
	return http.ParseTime(date)
}
