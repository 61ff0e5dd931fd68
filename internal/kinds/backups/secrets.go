package backups

import (
	"context"
	"maps"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

// sealSecrets returns the secrets that data and clients depend on. A new stack replaces the others without harm.
func (all Sources) sealSecrets(ctx context.Context, c kind.Controller) (*api.SealedSecrets, error) {
	secrets, err := c.ExistingSecrets(ctx, api.SecretServiceKey, api.SecretStats)
	if err != nil {
		return nil, err
	}
	for _, source := range all {
		if source.Secrets == nil {
			continue
		}
		more, err := source.Secrets(ctx, c)
		if err != nil {
			return nil, err
		}
		maps.Copy(secrets, more)
	}
	key, err := c.BackupKey(ctx)
	if err != nil {
		return nil, err
	}
	return backup.Seal(key, secrets)
}

// getSecrets returns them for a backup that devctl stores itself.
func (k keeper) getSecrets(w http.ResponseWriter, r *http.Request, s kind.State) error {
	if err := kind.CheckRecovered(s.Deployment); err != nil {
		return err
	}
	sealed, err := k.sources.sealSecrets(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	return httpbody.OK(w, sealed)
}
