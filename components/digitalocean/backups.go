package digitalocean

import "github.com/pulumi/pulumi/sdk/v3/go/pulumi"

// backupKey creates the controllers' access key for the user's bucket, and returns api.SecretBackupBucket. It returns nil without
// such a bucket. Spaces has no key that can write but not delete, and none for a single folder.
func (c *Cloud) backupKey(ctx *pulumi.Context, stack string) (pulumi.StringInput, error) {
	if c.options.Backups == "" {
		return nil, nil
	}

	grant := readWrite(pulumi.String(c.options.Backups))
	key, err := c.bucketKey(ctx, stack, "backups", grant, pulumi.ReplaceOnChanges([]string{"grants"}))
	if err != nil {
		return nil, err
	}

	text := pulumi.Sprintf("%s:%s:%s", c.options.Region, key.AccessKey, key.SecretKey)
	return pulumi.ToSecret(text).(pulumi.StringOutput), nil
}
