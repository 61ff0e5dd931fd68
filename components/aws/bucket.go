package aws

import (
	"fmt"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/s3"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
)

// bucketName is the name in the program of the bucket and of its settings.
const bucketName = "artifacts"

// newBucket registers the bucket. It is encrypted, versioned and always private, and it is deleted with the stack. It
// returns what must exist before the first object.
func (c *Cloud) newBucket(ctx *pulumi.Context, stack string) (guards []pulumi.Resource, err error) {
	bucket, err := s3.NewBucketV2(ctx, bucketName, &s3.BucketV2Args{
		Bucket: pulumi.String(c.options.Bucket),
		// Machines create objects that the program does not know. Otherwise every version would have to be deleted one
		// by one.
		ForceDestroy: pulumi.Bool(true),
		Tags:         c.tags("BucketV2", bucketName, components.NewTags(stack, bucketName)),
	}, c.child(ctx), components.HoldsData(ctx))
	if err != nil {
		return nil, fmt.Errorf("register the bucket: %w", err)
	}
	c.bucket = bucket.Bucket
	c.store = bucket

	access, err := c.closeBucket(ctx)
	if err != nil {
		return nil, err
	}
	encryption, err := c.encryptBucket(ctx)
	if err != nil {
		return nil, err
	}
	versions, err := c.keepVersions(ctx)
	if err != nil {
		return nil, err
	}
	return append(append(access, encryption), versions...), nil
}

// closeBucket registers the bucket's access settings. Each waits for the one before, because AWS refuses concurrent
// changes of them.
func (c *Cloud) closeBucket(ctx *pulumi.Context) ([]pulumi.Resource, error) {
	block, err := s3.NewBucketPublicAccessBlock(ctx, bucketName, &s3.BucketPublicAccessBlockArgs{
		Bucket:                c.bucket,
		BlockPublicAcls:       pulumi.Bool(true),
		BlockPublicPolicy:     pulumi.Bool(true),
		IgnorePublicAcls:      pulumi.Bool(true),
		RestrictPublicBuckets: pulumi.Bool(true),
	}, c.child(ctx))
	if err != nil {
		return nil, fmt.Errorf("register the bucket's public access block: %w", err)
	}

	ownership, err := s3.NewBucketOwnershipControls(ctx, bucketName, &s3.BucketOwnershipControlsArgs{
		Bucket: c.bucket,
		Rule:   s3.BucketOwnershipControlsRuleArgs{ObjectOwnership: pulumi.String("BucketOwnerEnforced")},
	}, c.child(ctx), pulumi.DependsOn([]pulumi.Resource{block}))
	if err != nil {
		return nil, fmt.Errorf("register the bucket's ownership: %w", err)
	}

	policy, err := s3.NewBucketPolicy(ctx, bucketName, &s3.BucketPolicyArgs{
		Bucket: c.bucket,
		Policy: pulumi.String(bucketPolicy(c.options.Bucket)),
	}, c.child(ctx), pulumi.DependsOn([]pulumi.Resource{ownership}))
	if err != nil {
		return nil, fmt.Errorf("register the bucket's policy: %w", err)
	}
	return []pulumi.Resource{block, ownership, policy}, nil
}

func (c *Cloud) encryptBucket(ctx *pulumi.Context) (pulumi.Resource, error) {
	byDefault := s3.BucketServerSideEncryptionConfigurationV2RuleApplyServerSideEncryptionByDefaultArgs{
		SseAlgorithm: pulumi.String("AES256"),
	}
	inputs := &s3.BucketServerSideEncryptionConfigurationV2Args{
		Bucket: c.bucket,
		Rules: s3.BucketServerSideEncryptionConfigurationV2RuleArray{
			s3.BucketServerSideEncryptionConfigurationV2RuleArgs{ApplyServerSideEncryptionByDefault: byDefault},
		},
	}

	encryption, err := s3.NewBucketServerSideEncryptionConfigurationV2(ctx, bucketName, inputs, c.child(ctx))
	if err != nil {
		return nil, fmt.Errorf("register the bucket's encryption: %w", err)
	}
	return encryption, nil
}

// keepVersions registers the bucket's versioning, and the rules that delete old versions and snapshots.
func (c *Cloud) keepVersions(ctx *pulumi.Context) ([]pulumi.Resource, error) {
	versions, err := s3.NewBucketVersioningV2(ctx, bucketName, &s3.BucketVersioningV2Args{
		Bucket:                  c.bucket,
		VersioningConfiguration: s3.BucketVersioningV2VersioningConfigurationArgs{Status: pulumi.String("Enabled")},
	}, c.child(ctx))
	if err != nil {
		return nil, fmt.Errorf("register the bucket's versioning: %w", err)
	}

	expiry, err := s3.NewBucketLifecycleConfigurationV2(ctx, bucketName, &s3.BucketLifecycleConfigurationV2Args{
		Bucket: c.bucket,
		Rules:  expiryRules(),
	}, c.child(ctx), pulumi.DependsOn([]pulumi.Resource{versions}))
	if err != nil {
		return nil, fmt.Errorf("register the bucket's lifecycle rules: %w", err)
	}
	return []pulumi.Resource{versions, expiry}, nil
}

func expiryRules() s3.BucketLifecycleConfigurationV2RuleArray {
	oldVersions := s3.BucketLifecycleConfigurationV2RuleArgs{
		Id:     pulumi.String("old-versions"),
		Status: pulumi.String("Enabled"),
		// This matches all objects. Without a prefix, the provider warns.
		Filter: s3.BucketLifecycleConfigurationV2RuleFilterArgs{Prefix: pulumi.String("")},
		NoncurrentVersionExpiration: s3.BucketLifecycleConfigurationV2RuleNoncurrentVersionExpirationArgs{
			NoncurrentDays: pulumi.Int(oldVersionDays),
		},
		Expiration: s3.BucketLifecycleConfigurationV2RuleExpirationArgs{ExpiredObjectDeleteMarker: pulumi.Bool(true)},
		AbortIncompleteMultipartUpload: s3.BucketLifecycleConfigurationV2RuleAbortIncompleteMultipartUploadArgs{
			DaysAfterInitiation: pulumi.Int(oldVersionDays),
		},
	}

	snapshots := s3.BucketLifecycleConfigurationV2RuleArgs{
		Id:         pulumi.String("snapshots"),
		Status:     pulumi.String("Enabled"),
		Filter:     s3.BucketLifecycleConfigurationV2RuleFilterArgs{Prefix: pulumi.String(api.BucketSnapshots + "/")},
		Expiration: s3.BucketLifecycleConfigurationV2RuleExpirationArgs{Days: pulumi.Int(snapshotDays)},
	}
	return s3.BucketLifecycleConfigurationV2RuleArray{oldVersions, snapshots}
}

// snapshotDays is how many days etcd snapshots are kept. Main nodes can write them, but cannot delete anything.
const snapshotDays = 7

// oldVersionDays is how many days overwritten and deleted objects can be restored.
const oldVersionDays = 30

// object registers an object in the bucket.
func (c *Cloud) object(ctx *pulumi.Context, name string, inputs *s3.BucketObjectv2Args,
	after []pulumi.Resource) (*s3.BucketObjectv2, error) {
	inputs.Bucket = c.bucket
	object, err := s3.NewBucketObjectv2(ctx, name, inputs, c.child(ctx), pulumi.DependsOn(after))
	if err != nil {
		return nil, fmt.Errorf("register the object %s: %w", name, err)
	}
	return object, nil
}
