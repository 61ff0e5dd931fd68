package digitalocean

import (
	do "github.com/pulumi/pulumi-digitalocean/sdk/v4/go/digitalocean"
	"github.com/pulumi/pulumi/sdk/v3/go/pulumi"

	"devctl/api"
	"devctl/components"
)

// backupKey creates the controllers' access key for the user's bucket, and returns api.SecretBackupBucket. It returns nil without
// such a bucket. Spaces has no key that can write but not delete, and none for a single folder.
func (c *Cloud) backupKey(ctx *pulumi.Context, stack string) (pulumi.StringInput, error) {
	if c.options.Backups == "" {
		return nil, nil
	}
	key, err := do.NewSpacesKey(ctx, "backups", &do.SpacesKeyArgs{
		Name:   pulumi.Sprintf("%s-%s", api.ResourceName(stack, "backups"), c.id),
		Grants: do.SpacesKeyGrantArray{do.SpacesKeyGrantArgs{Bucket: pulumi.String(c.options.Backups), Permission: pulumi.String("readwrite")}},
	}, components.Child(ctx), pulumi.ReplaceOnChanges([]string{"grants"}))
	if err != nil {
		return nil, err
	}
	return pulumi.ToSecret(pulumi.Sprintf("%s:%s:%s", c.options.Region, key.AccessKey, key.SecretKey)).(pulumi.StringOutput), nil
}
