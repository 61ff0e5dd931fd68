package dodriver

import (
	"context"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/clouds/driver"
)

// openFolder is a driver.Folder in Spaces. It reads the key only once, because an imported one needs two processes.
func openFolder(ctx context.Context, region, folder string) (driver.BucketBackups, driver.BucketSnapshots, error) {
	id, secret, err := driver.SessionOf(ctx).Keys(ctx, spacesKey)
	connect := func(context.Context) (aws.Client, error) { return digitalocean.Spaces(region, id, secret), nil }
	return s3store.Backups{Connect: connect, Folder: folder}, s3store.Snapshots{Connect: connect, Folder: folder}, err
}
