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
func backupSpace(spec api.BackupSpec, secret snapshots.Secrets, seal snapshots.Seal) (backup.Place, snapshots.Place) {
	connect := func(ctx context.Context) (aws.Client, error) {
		text, err := secret(ctx, api.SecretBackupBucket)
		if err != nil {
			return aws.Client{}, errors.Join(errNoBackupKey, err)
		}
		parts := strings.SplitN(text, ":", 3)
		if len(parts) != 3 {
			return aws.Client{}, errNoBackupKey
		}
		return digitalocean.Spaces(parts[0], parts[1], parts[2]), nil
	}
	return s3store.Places(connect, spec.Folder, seal)
}

var errNoBackupKey = errors.New("cannot read the access key for the bucket of backups, which `devctl up` creates")
