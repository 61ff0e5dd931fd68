package kind

import (
	"context"

	"devctl/api"
)

// BackupKey returns the stack's key for backups. The first call creates it.
func (c Controller) BackupKey(ctx context.Context) (string, error) {
	if err := c.CreateSecret(ctx, api.SecretBackupKey); err != nil {
		return "", err
	}
	return c.Secret(ctx, api.SecretBackupKey)
}
