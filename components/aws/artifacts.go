package aws

import (
	"errors"
	"fmt"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/s3"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"
	"strings"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
)

// folderConfig is a bucket folder with one folder for each role. These contain the role's key files, and configs that
// are too large for user data. The permissions of a role depend on its folder, see rolePolicy.
const folderConfig = "config"

func (c *Cloud) url(key string) string {
	return facts.Of(facts.AWS).BucketURL(c.options.Region, c.options.Bucket) + "/" + key
}

// Artifacts creates the bucket with the files that machines download, and looks up their machine image.
func (c *Cloud) Artifacts(ctx *pulumi.Context, args components.ArtifactsArgs) (components.Artifacts, error) {
	if err := c.parts.AddArtifacts(); err != nil {
		return components.Artifacts{}, err
	}

	guards, err := c.newBucket(ctx, args.Stack)
	if err != nil {
		return components.Artifacts{}, err
	}
	daemon, err := c.object(ctx, "daemon", &s3.BucketObjectv2Args{
		Key:         pulumi.String(c.options.Daemon.Key()),
		Source:      pulumi.NewFileAsset(c.options.Daemon.Path),
		ContentType: pulumi.String("application/octet-stream"),
	}, guards)
	if err != nil {
		return components.Artifacts{}, err
	}
	images, err := components.NewBundles(ctx, components.BundleArgs{
		Platform: facts.AWS, Region: c.options.Region, Bucket: c.bucket, Images: c.options.Images,
	}, pulumi.DependsOn(guards))
	if err != nil {
		return components.Artifacts{}, err
	}
	c.guards = guards
	c.ready = append(append(c.ready, daemon), images...)
	name := imageName(c.options.Release)
	image, err := c.image(ctx, name)
	if err != nil {
		return components.Artifacts{}, err
	}
	return components.Artifacts{NodeImage: image, Store: c.bucket, Lookups: pulumi.StringMap{name: image}}, nil
}

// newBucket registers the bucket. It is encrypted, versioned and always private, and it is deleted with the stack. It
// returns what must exist before the first object.
func (c *Cloud) newBucket(ctx *pulumi.Context, stack string) (guards []pulumi.Resource, err error) {
	const name = "artifacts"
	bucket, err := s3.NewBucketV2(ctx, name, &s3.BucketV2Args{
		Bucket: pulumi.String(c.options.Bucket),
		// Machines create objects that the program does not know. Otherwise every version would have to be deleted one
		// by one.
		ForceDestroy: pulumi.Bool(true),
		Tags:         c.tags(name, components.NewTags(stack, name)),
	}, c.child(ctx), components.HoldsData(ctx))
	if err != nil {
		return nil, err
	}
	c.bucket = bucket.Bucket
	access, err := s3.NewBucketPublicAccessBlock(ctx, name, &s3.BucketPublicAccessBlockArgs{
		Bucket:                c.bucket,
		BlockPublicAcls:       pulumi.Bool(true),
		BlockPublicPolicy:     pulumi.Bool(true),
		IgnorePublicAcls:      pulumi.Bool(true),
		RestrictPublicBuckets: pulumi.Bool(true),
	}, c.child(ctx))
	if err != nil {
		return nil, err
	}
	// Create these one after the other. AWS refuses concurrent changes of a bucket's access settings.
	ownership, err := s3.NewBucketOwnershipControls(ctx, name, &s3.BucketOwnershipControlsArgs{
		Bucket: c.bucket,
		Rule:   s3.BucketOwnershipControlsRuleArgs{ObjectOwnership: pulumi.String("BucketOwnerEnforced")},
	}, c.child(ctx), pulumi.DependsOn([]pulumi.Resource{access}))
	if err != nil {
		return nil, err
	}
	encryption, err := s3.NewBucketServerSideEncryptionConfigurationV2(ctx, name, &s3.BucketServerSideEncryptionConfigurationV2Args{
		Bucket: c.bucket,
		Rules: s3.BucketServerSideEncryptionConfigurationV2RuleArray{s3.BucketServerSideEncryptionConfigurationV2RuleArgs{
			ApplyServerSideEncryptionByDefault: s3.BucketServerSideEncryptionConfigurationV2RuleApplyServerSideEncryptionByDefaultArgs{
				SseAlgorithm: pulumi.String("AES256"),
			},
		}},
	}, c.child(ctx))
	if err != nil {
		return nil, err
	}
	versions, err := s3.NewBucketVersioningV2(ctx, name, &s3.BucketVersioningV2Args{
		Bucket:                  c.bucket,
		VersioningConfiguration: s3.BucketVersioningV2VersioningConfigurationArgs{Status: pulumi.String("Enabled")},
	}, c.child(ctx))
	if err != nil {
		return nil, err
	}
	expiry, err := s3.NewBucketLifecycleConfigurationV2(ctx, name, &s3.BucketLifecycleConfigurationV2Args{
		Bucket: c.bucket,
		Rules: s3.BucketLifecycleConfigurationV2RuleArray{s3.BucketLifecycleConfigurationV2RuleArgs{
			Id:     pulumi.String("old-versions"),
			Status: pulumi.String("Enabled"),
			Filter: s3.BucketLifecycleConfigurationV2RuleFilterArgs{Prefix: pulumi.String("")}, // all objects; without a key, the provider warns
			NoncurrentVersionExpiration: s3.BucketLifecycleConfigurationV2RuleNoncurrentVersionExpirationArgs{
				NoncurrentDays: pulumi.Int(oldVersionDays),
			},
			Expiration: s3.BucketLifecycleConfigurationV2RuleExpirationArgs{ExpiredObjectDeleteMarker: pulumi.Bool(true)},
			AbortIncompleteMultipartUpload: s3.BucketLifecycleConfigurationV2RuleAbortIncompleteMultipartUploadArgs{
				DaysAfterInitiation: pulumi.Int(oldVersionDays),
			},
		}, s3.BucketLifecycleConfigurationV2RuleArgs{
			Id:         pulumi.String("snapshots"),
			Status:     pulumi.String("Enabled"),
			Filter:     s3.BucketLifecycleConfigurationV2RuleFilterArgs{Prefix: pulumi.String(api.BucketSnapshots + "/")},
			Expiration: s3.BucketLifecycleConfigurationV2RuleExpirationArgs{Days: pulumi.Int(snapshotDays)},
		}},
	}, c.child(ctx), pulumi.DependsOn([]pulumi.Resource{versions}))
	if err != nil {
		return nil, err
	}
	encrypted, err := s3.NewBucketPolicy(ctx, name, &s3.BucketPolicyArgs{
		Bucket: c.bucket,
		Policy: pulumi.String(bucketPolicy(c.options.Bucket)),
	}, c.child(ctx), pulumi.DependsOn([]pulumi.Resource{ownership}))
	if err != nil {
		return nil, err
	}
	return []pulumi.Resource{access, ownership, encryption, versions, expiry, encrypted}, nil
}

// snapshotDays is how many days etcd snapshots are kept. Main nodes can write them, but cannot delete anything.
const snapshotDays = 7

// oldVersionDays is how many days overwritten and deleted objects can be restored.
const oldVersionDays = 30

func (c *Cloud) object(ctx *pulumi.Context, name string, inputs *s3.BucketObjectv2Args, after []pulumi.Resource) (*s3.BucketObjectv2, error) {
	inputs.Bucket = c.bucket
	return s3.NewBucketObjectv2(ctx, name, inputs, c.child(ctx), pulumi.DependsOn(after))
}

// fedora is the account that publishes Fedora CoreOS. It also publishes other images, so the name must match too.
const fedora = "125523088429"

// imageName returns the name of a release's image. It is the same in all regions.
func imageName(release string) string { return "fedora-coreos-" + release + "-x86_64" }

// image returns the ID of an image in the region. This is the program's only request to AWS.
func (c *Cloud) image(ctx *pulumi.Context, name string) (pulumi.StringOutput, error) {
	found, err := ec2.LookupAmi(ctx, &ec2.LookupAmiArgs{
		Owners:            []string{fedora},
		IncludeDeprecated: new(true), // AWS marks images as deprecated after two years, but the stack may still use the release
		Filters:           []ec2.GetAmiFilter{{Name: "name", Values: []string{name}}},
	}, c.provider)
	if err == nil {
		return pulumi.String(found.ImageId).ToStringOutput(), nil
	}
	if strings.Contains(err.Error(), "returned no results") {
		err = errors.New("AWS has no such image; choose a release of the stable stream")
	}
	return pulumi.StringOutput{}, fmt.Errorf("devctl:aws.coreos.release: find Fedora CoreOS %s in %s: %w",
		c.options.Release, c.options.Region, err)
}
