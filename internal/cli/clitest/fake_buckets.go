package clitest

import (
	"context"
	"os"

	"devctl/internal/backup"
	"devctl/internal/clouds/driver"
	"devctl/internal/etcd/snapshot"
	"devctl/stacks"
)

// withEmptyBuckets keeps commands away from the clouds' buckets, unless the test has a mock for them, see awstest.Use.
func withEmptyBuckets(drivers func(string) driver.Driver) func(string) driver.Driver {
	return func(provider string) driver.Driver {
		d := drivers(provider)
		mocked := provider == stacks.ProviderAWS && os.Getenv("AWS_ENDPOINT_URL") != ""
		if d.Folder == nil || mocked {
			return d
		}
		d.Folder = func(context.Context, string, string) (driver.BucketBackups, driver.BucketSnapshots, error) {
			return noBackups{}, noSnapshots{}, nil
		}
		d.Backups, d.Snapshots = d.Folder.Backups, d.Folder.Snapshots
		return d
	}
}

type noBackups struct{ backup.Reader }

func (noBackups) List(context.Context) ([]backup.Info, error) { return nil, nil }
func (noBackups) RetentionDays(context.Context) (int, error)  { return 0, nil }

type noSnapshots struct{ driver.BucketSnapshots }

func (noSnapshots) List(context.Context) ([]snapshot.Info, error) { return nil, nil }
