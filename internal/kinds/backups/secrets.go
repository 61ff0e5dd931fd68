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
	secrets, err := c.ExistingSecrets(ctx, api.SecretServiceKey, api.SecretVariablesKey, api.SecretStats)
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
	sealed, err := backup.Seal(key, secrets)
	if err != nil {
		return nil, err
	}

	wrapped, err := read(ctx, c, wrappedKey)
	if wrapped.KeyID == sealed.KeyID {
		sealed.WrappedKey = wrapped.Data
	}
	return sealed, err
}

// wrappedKey is not a part of the status, because viewers could guess passphrases with it.
const wrappedKey kind.Key[api.WrappedKey] = api.KeyRoot + "wrapped-backup-key"

// maxWrappedKey keeps the descriptions of backups small.
const maxWrappedKey = 4096

// putWrappedKey stores the encrypted key for the next backups.
func (k keeper) putWrappedKey(w http.ResponseWriter, r *http.Request, wrapped api.WrappedKey) error {
	if len(wrapped.Data) == 0 || len(wrapped.Data) > maxWrappedKey {
		return kind.Refuse(http.StatusBadRequest, "", "the encrypted key must have 1 to %d bytes", maxWrappedKey)
	}
	if err := wrappedKey.Change(r.Context(), k.Store, func(stored *api.WrappedKey) { *stored = wrapped }); err != nil {
		return k.Unavailable(r.Context(), err)
	}
	return httpbody.OK(w, struct{}{})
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
