package donode

import (
	"context"
	"errors"
	"strings"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/s3store"
	"devctl/internal/clouds/digitalocean"
	"devctl/internal/controller/snapshots"
)

// backupSpace is a snapshots.KeyedBucket in Spaces.
func backupSpace(folder string, key, seal func(context.Context) (string, error)) (backup.Place, snapshots.Place) {
	connect := func(ctx context.Context) (aws.Client, error) {
		text, err := key(ctx)
		if err != nil {
			return aws.Client{}, errors.Join(errNoBackupKey, err)
		}
		parts := strings.SplitN(text, ":", 3)
		if len(parts) != 3 {
			return aws.Client{}, errNoBackupKey
		}
		return digitalocean.Spaces(parts[0], parts[1], parts[2]), nil
	}
	return s3store.Backups{Connect: connect, Folder: folder}, s3store.Snapshots{Connect: connect, Folder: folder + "/" + api.BucketSnapshots, Key: seal}
}

var errNoBackupKey = errors.New("cannot read the access key for the bucket of backups, which `devctl up` creates")
