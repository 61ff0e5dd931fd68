package aws

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
	"devctl/internal/api"
	"devctl/internal/clouds/facts"
)

// folderConfig is a bucket folder with one folder for each role. These contain the role's key files, and configs that
// are too large for user data. The permissions of a role depend on its folder, see rolePolicy.
const folderConfig = "config"

func (c *Cloud) url(key string) string {
	return facts.Of(facts.AWS).BucketURL(c.options.Region, c.options.Bucket) + "/" + key
}

// Artifacts creates the bucket with the files that machines download, and looks up their machine image.
func (c *Cloud) Artifacts(ctx *pulumi.Context, args components.ArtifactsArgs) (components.Artifacts, error) {
	guards, err := c.newBucket(ctx, args.Stack)
	if err != nil {
		return components.Artifacts{}, err
	}
	daemon, err := c.object(ctx, "daemon", pulumi.Map{
		"key":         pulumi.String(c.options.Daemon.Key()),
		"source":      pulumi.NewFileAsset(c.options.Daemon.Path),
		"contentType": pulumi.String("application/octet-stream"),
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
	image := c.image(ctx, name)
	return components.Artifacts{NodeImage: image, Store: c.bucket, Lookups: pulumi.StringMap{name: image}}, nil
}

// newBucket registers the bucket. It is encrypted, versioned and always private, and it is deleted with the stack. It
// returns what must exist before the first object.
func (c *Cloud) newBucket(ctx *pulumi.Context, stack string) (guards []pulumi.Resource, err error) {
	const name = "artifacts"
	bucket, err := c.register(ctx, "aws:s3/bucketV2:BucketV2", name, pulumi.Map{
		"bucket": pulumi.String(c.options.Bucket),
		// Machines create objects that the program does not know. Otherwise every version would have to be deleted one
		// by one.
		"forceDestroy": pulumi.Bool(true),
		"tags":         tags(components.NewTags(stack, name)),
	})
	if err != nil {
		return nil, err
	}
	c.bucket = bucket.Bucket
	access, err := c.register(ctx, "aws:s3/bucketPublicAccessBlock:BucketPublicAccessBlock", name, pulumi.Map{
		"bucket":                c.bucket,
		"blockPublicAcls":       pulumi.Bool(true),
		"blockPublicPolicy":     pulumi.Bool(true),
		"ignorePublicAcls":      pulumi.Bool(true),
		"restrictPublicBuckets": pulumi.Bool(true),
	})
	if err != nil {
		return nil, err
	}
	// Create these one after the other. AWS refuses concurrent changes of a bucket's access settings.
	ownership, err := c.register(ctx, "aws:s3/bucketOwnershipControls:BucketOwnershipControls", name, pulumi.Map{
		"bucket": c.bucket,
		"rule":   pulumi.StringMap{"objectOwnership": pulumi.String("BucketOwnerEnforced")},
	}, pulumi.DependsOn([]pulumi.Resource{access}))
	if err != nil {
		return nil, err
	}
	const encryptionToken = "aws:s3/bucketServerSideEncryptionConfigurationV2:BucketServerSideEncryptionConfigurationV2"
	encryption, err := c.register(ctx, encryptionToken, name, pulumi.Map{
		"bucket": c.bucket,
		"rules": pulumi.Array{pulumi.Map{
			"applyServerSideEncryptionByDefault": pulumi.StringMap{"sseAlgorithm": pulumi.String("AES256")},
		}},
	})
	if err != nil {
		return nil, err
	}
	versions, err := c.register(ctx, "aws:s3/bucketVersioningV2:BucketVersioningV2", name, pulumi.Map{
		"bucket":                  c.bucket,
		"versioningConfiguration": pulumi.StringMap{"status": pulumi.String("Enabled")},
	})
	if err != nil {
		return nil, err
	}
	expiry, err := c.register(ctx, "aws:s3/bucketLifecycleConfigurationV2:BucketLifecycleConfigurationV2", name, pulumi.Map{
		"bucket": c.bucket,
		"rules": pulumi.Array{pulumi.Map{
			"id":                             pulumi.String("old-versions"),
			"status":                         pulumi.String("Enabled"),
			"filter":                         pulumi.Map{"prefix": pulumi.String("")}, // all objects; without a key, the provider warns
			"noncurrentVersionExpiration":    pulumi.Map{"noncurrentDays": pulumi.Int(oldVersionDays)},
			"expiration":                     pulumi.Map{"expiredObjectDeleteMarker": pulumi.Bool(true)},
			"abortIncompleteMultipartUpload": pulumi.Map{"daysAfterInitiation": pulumi.Int(oldVersionDays)},
		}, pulumi.Map{
			"id":         pulumi.String("snapshots"),
			"status":     pulumi.String("Enabled"),
			"filter":     pulumi.Map{"prefix": pulumi.String(api.BucketSnapshots + "/")},
			"expiration": pulumi.Map{"days": pulumi.Int(snapshotDays)},
		}},
	}, pulumi.DependsOn([]pulumi.Resource{versions}))
	if err != nil {
		return nil, err
	}
	encrypted, err := c.register(ctx, "aws:s3/bucketPolicy:BucketPolicy", name, pulumi.Map{
		"bucket": c.bucket,
		"policy": pulumi.String(bucketPolicy(c.options.Bucket)),
	}, pulumi.DependsOn([]pulumi.Resource{ownership}))
	if err != nil {
		return nil, err
	}
	return []pulumi.Resource{access, ownership, encryption, versions, expiry, encrypted}, nil
}

// snapshotDays is how many days etcd snapshots are kept. Main nodes can write them, but cannot delete anything.
const snapshotDays = 7

// oldVersionDays is how many days overwritten and deleted objects can be restored.
const oldVersionDays = 30

func (c *Cloud) object(ctx *pulumi.Context, name string, inputs pulumi.Map, after []pulumi.Resource) (*cloudResource, error) {
	inputs["bucket"] = c.bucket
	return c.register(ctx, "aws:s3/bucketObjectv2:BucketObjectv2", name, inputs, pulumi.DependsOn(after))
}

// fedora is the account that publishes Fedora CoreOS. It also publishes other images, so the name must match too.
const fedora = "125523088429"

// imageName returns the name of a release's image. It is the same in all regions.
func imageName(release string) string { return "fedora-coreos-" + release + "-x86_64" }

// image returns the ID of an image in the region. This is the program's only request to AWS.
func (c *Cloud) image(ctx *pulumi.Context, name string) pulumi.StringOutput {
	return pulumi.String(name).ToStringOutput().ApplyT(func(name string) (string, error) {
		var found struct {
			ID string `pulumi:"imageId"`
		}
		err := ctx.Invoke("aws:ec2/getAmi:getAmi", map[string]any{
			"owners":            []string{fedora},
			"includeDeprecated": true, // AWS marks images as deprecated after two years, but the stack may still use the release
			"filters":           []any{map[string]any{"name": "name", "values": []string{name}}},
		}, &found, pulumi.Provider(c.provider))
		return found.ID, err
	}).(pulumi.StringOutput)
}
