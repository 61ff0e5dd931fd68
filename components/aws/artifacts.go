package aws

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/ec2"
	"github.com/pulumi/pulumi-aws/sdk/v6/go/aws/s3"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api/facts"
	"devctl/components"
	"devctl/internal/base/arch"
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
	c.guards = guards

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
		Architecture: c.options.Architecture,
	}, pulumi.DependsOn(guards))
	if err != nil {
		return components.Artifacts{}, err
	}

	downloads, err := components.NewDownloads(ctx, components.DownloadArgs{
		Platform: facts.AWS, Region: c.options.Region, Bucket: c.bucket, Remotes: c.options.Downloads,
	}, pulumi.DependsOn(guards), pulumi.DeletedWith(c.store))
	if err != nil {
		return components.Artifacts{}, err
	}
	c.ready = slices.Concat(c.ready, []pulumi.Resource{daemon}, images, downloads)

	name := imageName(c.options.Release, c.options.Architecture)
	image, err := c.image(ctx, name)
	if err != nil {
		return components.Artifacts{}, err
	}
	return components.Artifacts{NodeImage: image, Store: c.bucket, Lookups: pulumi.StringMap{name: image}}, nil
}

// fedora is the account that publishes Fedora CoreOS. It also publishes other images, so the name must match too.
const fedora = "125523088429"

// imageName returns the name of a release's image. It is the same in all regions.
func imageName(release, architecture string) string {
	return "fedora-coreos-" + release + "-" + arch.Machine(architecture)
}

// image returns the ID of an image in the region. This is the program's only request to AWS.
func (c *Cloud) image(ctx *pulumi.Context, name string) (pulumi.StringOutput, error) {
	found, err := ec2.LookupAmi(ctx, &ec2.LookupAmiArgs{
		Owners:            []string{fedora},
		IncludeDeprecated: new(true), // a stack may keep its release until Fedora deletes the image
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
