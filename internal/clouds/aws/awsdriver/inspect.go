package awsdriver

import (
	"context"
	"strings"

	"devctl/api"
	"devctl/components"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/driver"
)

var _ driver.Inspector = Account{}

const typeGroup = "aws:autoscaling/group:Group"

// Namesake implements driver.Inspector. The names of roles and buckets apply to all regions.
func (a Account) Namesake(ctx context.Context, c driver.Change) (string, error) {
	role := api.ResourceName(c.Spec.Stack, string(api.RoleMain))
	for _, r := range []driver.Resource{
		{Type: typeRole, Name: "the IAM role " + role, ID: role},
		{Type: typeBucket, Name: "the bucket " + c.Spec.AWS.Bucket, ID: c.Spec.AWS.Bucket},
	} {
		tags, err := a.tagsByName(ctx, r)
		if err != nil {
			return "", err
		}

		own := driver.HasID(c.Saved, r.ID) || strings.HasPrefix(tags[components.TagMade], components.Made(c.ID, ""))
		if tags[components.TagStack] != "" && !own {
			return r.Name, nil
		}
	}
	return "", nil
}

// AvailabilityZones implements driver.ZonedAccount.
func (a Account) AvailabilityZones(ctx context.Context) ([]string, error) {
	return a.Client.AvailabilityZones(ctx)
}

// Offerings implements driver.Inspector.
func (a Account) Offerings(ctx context.Context, _ string, machineTypes []string) (map[string][]string, error) {
	return a.Client.Offerings(ctx, machineTypes)
}

// Cause implements driver.Explainer. The provider only says that a group got no machine in time.
func (a Account) Cause(ctx context.Context, stack string, failed driver.Resource) (string, error) {
	if failed.Type != typeGroup {
		return "", nil
	}
	return a.Client.LaunchFailure(ctx, api.ResourceName(stack, failed.Name))
}

// BackupFolder implements driver.Inspector.
func (a Account) BackupFolder(folder string) driver.OwnedFolder {
	return s3store.Backups{Connect: func(context.Context) (aws.Client, error) { return a.Client, nil }, Folder: folder}
}
