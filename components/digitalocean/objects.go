package digitalocean

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"

	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/api/facts"
	"devctl/components"
)

// Machines have no credentials for Spaces, so they download objects without them. Nobody can list the bucket.
//
// Public objects can be read by anyone who knows their names. These names depend on the content, and machines check the
// content. Only two objects have names that can be guessed: the main nodes and the founders. They contain private
// addresses and IDs.
//
// The images of the stack's own services are private too. Workers get signed URLs for them with the deployment.
//
// The key files of a role are private. The user data contains a signed URL for them, and its access key can only read
// this bucket. The user data is therefore a secret of the stack. Anyone who can read the user data on a machine can
// download the key files of its role, until the access key is deleted.

// Folders of the bucket, in addition to those of all clouds.
const (
	folderConfig  = "config"
	folderSecrets = "secrets"
)

const (
	aclPrivate     = "private"
	aclPublicRead  = "public-read" // readable with its name; the bucket is private, so its objects cannot be listed
	typeEnv        = "text/plain; charset=utf-8"
	typeBinary     = "application/octet-stream"
	neverChanges   = "public, max-age=31536000, immutable"
	alwaysAskAgain = "no-cache"
)

func (c *Cloud) bucketURL() string {
	return facts.Of(facts.DigitalOcean).BucketURL(c.options.Region, c.options.Bucket)
}

func (c *Cloud) object(ctx *pulumi.Context, name string, inputs *do.SpacesBucketObjectArgs,
	opts ...pulumi.ResourceOption) (*do.SpacesBucketObject, error) {
	inputs.Bucket = c.bucket.Name
	inputs.Region = pulumi.String(c.options.Region)
	if inputs.Acl == nil {
		inputs.Acl = pulumi.String(aclPublicRead)
	}

	object, err := do.NewSpacesBucketObject(ctx, name, inputs, append(opts, components.Child(ctx))...)
	if err != nil {
		return nil, fmt.Errorf("register the object %s: %w", name, err)
	}
	return object, nil
}

// Artifacts creates the bucket with the files that machines download, and imports their machine image.
func (c *Cloud) Artifacts(ctx *pulumi.Context, args components.ArtifactsArgs) (components.Artifacts, error) {
	if err := c.parts.AddArtifacts(); err != nil {
		return components.Artifacts{}, err
	}

	if err := c.newBucket(ctx, args.Stack); err != nil {
		return components.Artifacts{}, err
	}
	if err := c.uploadPrograms(ctx); err != nil {
		return components.Artifacts{}, err
	}

	made := components.Artifacts{
		Store:  c.bucket.Name,
		Reader: pulumi.StringMap{"id": c.reader.AccessKey, "secret": c.reader.SecretKey},
	}
	var err error
	if made.NodeImage, err = c.image(ctx, args.Stack); err != nil {
		return components.Artifacts{}, err
	}
	if made.BackupKey, err = c.backupKey(ctx, args.Stack); err != nil {
		return components.Artifacts{}, err
	}
	if made.ImageKey, err = c.imageKey(ctx, args); err != nil {
		return components.Artifacts{}, err
	}
	return made, nil
}

// newBucket registers the bucket, and the key that signs URLs for machines.
func (c *Cloud) newBucket(ctx *pulumi.Context, stack string) (err error) {
	c.bucket, err = do.NewSpacesBucket(ctx, "bucket", &do.SpacesBucketArgs{
		Name:   pulumi.String(c.options.Bucket),
		Region: pulumi.String(c.options.Region),
		Acl:    pulumi.String(aclPrivate),
		// The program does not know older images.
		ForceDestroy: pulumi.Bool(true),
	}, components.Child(ctx), components.HoldsData(ctx), c.afterID())
	if err != nil {
		return fmt.Errorf("register the bucket: %w", err)
	}
	if err := c.show(ctx, "bucket", c.bucket.BucketUrn); err != nil {
		return err
	}

	// The key of an older devctl has no ID in its name, and machines depend on it.
	grant := do.SpacesKeyGrantArgs{Bucket: c.bucket.Name, Permission: pulumi.String("read")}
	c.reader, err = c.bucketKey(ctx, stack, "reader", grant, pulumi.IgnoreChanges([]string{"name"}))
	return err
}

// uploadPrograms registers the daemon, devctl's images and the downloads of snippets in the bucket.
func (c *Cloud) uploadPrograms(ctx *pulumi.Context) error {
	// The resource's name also contains the hash. The local path differs between machines, which is not a reason to
	// upload the file again.
	daemon, err := c.object(ctx, c.options.Daemon.Name(), &do.SpacesBucketObjectArgs{
		Key:          pulumi.String(c.options.Daemon.Key()),
		Source:       pulumi.String(c.options.Daemon.Path),
		ContentType:  pulumi.String(typeBinary),
		CacheControl: pulumi.String(neverChanges),
	}, pulumi.IgnoreChanges([]string{"source"}))
	if err != nil {
		return err
	}
	c.ready = append(c.ready, daemon)

	images, err := components.NewBundles(ctx, components.BundleArgs{
		Platform: facts.DigitalOcean, Region: c.options.Region, Bucket: c.bucket.Name, Images: c.options.Images,
	})
	if err != nil {
		return err
	}
	c.ready = append(c.ready, images...)

	downloads, err := components.NewDownloads(ctx, components.DownloadArgs{
		Platform: facts.DigitalOcean, Region: c.options.Region, Bucket: c.bucket.Name, Remotes: c.options.Downloads,
	}, pulumi.DeletedWith(c.bucket))
	c.ready = append(c.ready, downloads...)
	return err
}

// image returns the ID of the machine image. It imports the image if necessary.
func (c *Cloud) image(ctx *pulumi.Context, stack string) (pulumi.StringOutput, error) {
	if c.options.ImageID != "" {
		return pulumi.String(c.options.ImageID).ToStringOutput(), nil
	}

	// Create a new image first, because machines that this run keeps use the ID of the old one.
	image, err := do.NewCustomImage(ctx, "coreos", &do.CustomImageArgs{
		Name:         pulumi.String(api.ResourceName(stack, "coreos")),
		Description:  c.description,
		Distribution: pulumi.String("Fedora"),
		Url:          pulumi.String(c.options.ImageURL),
		Regions:      pulumi.ToStringArray([]string{c.options.Region}),
	}, components.Child(ctx), pulumi.DeleteBeforeReplace(false))
	if err != nil {
		return pulumi.StringOutput{}, fmt.Errorf("register the machine image: %w", err)
	}
	return pulumi.Sprintf("%d", image.ImageId), nil
}

// configKey returns the path of a role's config in the bucket.
func configKey(role api.Role, config string) string {
	return folderConfig + "/" + string(role) + "-" + sum(config) + ".ign"
}

// fetched registers what the machines of a role download. The config is public, so that a preview can show its changes.
// For the key files, it returns a signed URL.
func (c *Cloud) fetched(ctx *pulumi.Context,
	args components.NodeGroupArgs) (ready []pulumi.Resource, secrets pulumi.StringOutput, err error) {
	role := string(args.Role)
	public, err := c.object(ctx, role+"-config", &do.SpacesBucketObjectArgs{
		Key:          pulumi.String(configKey(args.Role, args.Config)),
		Content:      pulumi.String(args.Config),
		ContentType:  pulumi.String(components.TypeIgnition),
		CacheControl: pulumi.String(neverChanges),
	})
	if err != nil {
		return nil, secrets, err
	}

	key := folderSecrets + "/" + role + ".ign"
	secret, err := c.object(ctx, role+"-secrets", &do.SpacesBucketObjectArgs{
		Key:          pulumi.String(key),
		Content:      pulumi.ToSecret(args.Secrets).(pulumi.StringOutput),
		Acl:          pulumi.String(aclPrivate),
		ContentType:  pulumi.String(components.TypeIgnition),
		CacheControl: pulumi.String(alwaysAskAgain),
	})
	if err != nil {
		return nil, secrets, err
	}

	signed := pulumi.All(c.reader.AccessKey, c.reader.SecretKey).ApplyT(func(v []any) string {
		return SignedURL(c.bucketURL(), key, v[0].(string), v[1].(string))
	})
	return []pulumi.Resource{public, secret}, pulumi.ToSecret(signed).(pulumi.StringOutput), nil
}

// SignedURL returns a URL that gives access to a private object until the access key is deleted. bucket is the bucket's URL.
func SignedURL(bucket, object, accessKey, secretKey string) string {
	return facts.SignedURL(bucket, object, accessKey, secretKey)
}

func sum(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}
