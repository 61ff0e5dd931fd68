package awsdriver

import (
	"context"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/driver"
)

// openFolder is a driver.Folder in S3.
func openFolder(ctx context.Context, region, folder string) (driver.BucketBackups, driver.BucketSnapshots, error) {
	client, err := newClient(ctx, region)
	connect := func(context.Context) (aws.Client, error) { return client, nil }
	return s3store.Backups{Connect: connect, Folder: folder}, s3store.Snapshots{Connect: connect, Folder: folder}, err
}
