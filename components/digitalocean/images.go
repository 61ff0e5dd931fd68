package digitalocean

import (
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/components"
)

// imageKey creates the access key with which the controllers store the images of operators, and returns
// api.SecretImageBucket. It returns nil for a stack without services. Spaces has no key for a single folder.
func (c *Cloud) imageKey(ctx *pulumi.Context, args components.ArtifactsArgs) (pulumi.StringInput, error) {
	if !args.Services {
		return nil, nil
	}

	grant := readWrite(c.bucket.Name)
	key, err := c.bucketKey(ctx, args.Stack, "images", grant, pulumi.ReplaceOnChanges([]string{"grants"}))
	if err != nil {
		return nil, err
	}

	text := pulumi.Sprintf("%s:%s:%s:%s:%s:%s",
		c.options.Region, c.options.Bucket, key.AccessKey, key.SecretKey, c.reader.AccessKey, c.reader.SecretKey)
	return pulumi.ToSecret(text).(pulumi.StringOutput), nil
}
