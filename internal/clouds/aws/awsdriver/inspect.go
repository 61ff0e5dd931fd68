package awsdriver

import (
	"context"
	"errors"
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
	for _, r := range []struct {
		kind, name string
		tag        func(ctx context.Context, name, key string) (string, error)
	}{
		{"the IAM role ", api.ResourceName(c.Spec.Stack, string(api.RoleMain)), a.RoleTag},
		{"the bucket ", c.Spec.AWS.Bucket, a.Client.BucketTag},
	} {
		stack, stackErr := r.tag(ctx, r.name, components.TagStack)
		mark, markErr := r.tag(ctx, r.name, components.TagMade)
		if err := errors.Join(stackErr, markErr); err != nil {
			return "", err
		}
		own := driver.HasID(c.Saved, r.name) || strings.HasPrefix(mark, components.Made(c.ID, ""))
		if stack != "" && !own {
			return r.kind + r.name, nil
		}
	}
	return "", nil
}

// AvailabilityZones implements driver.ZonedAccount.
func (a Account) AvailabilityZones(ctx context.Context) ([]string, error) {
	return a.Client.AvailabilityZones(ctx)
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
