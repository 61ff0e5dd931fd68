package redisbackups

import (
	"context"
	"errors"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
	"devctl/internal/kinds/redisservers"
	"devctl/internal/kinds/volumebackups"
)

// sealSecrets returns the secrets that data and clients depend on. A new stack replaces the others without harm.
func sealSecrets(ctx context.Context, c kind.Controller) (*api.SealedSecrets, error) {
	s, err := c.Look(ctx)
	if err != nil {
		return nil, err
	}
	secrets := map[string]string{api.SecretSavedServers: redisservers.Key.In(s.Values).SavedPasswords()}
	for _, name := range []string{api.SecretServiceKey, api.SecretRedisApp, api.SecretStats} {
		switch value, err := c.Secret(ctx, name); {
		case err == nil:
			secrets[name] = value
		case !errors.Is(err, kind.ErrNoSecret):
			return nil, err
		}
	}
	key, err := volumebackups.Relay{Controller: c}.Key(ctx)
	if err != nil {
		return nil, err
	}
	return backup.Seal(key, secrets)
}

// getSecrets returns them for a backup that devctl stores itself.
func (k keeper) getSecrets(w http.ResponseWriter, r *http.Request) error {
	s, err := k.Look(r.Context())
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	if err := kind.CheckRecovered(s.Deployment); err != nil {
		return err
	}
	sealed, err := sealSecrets(r.Context(), k.Controller)
	if err != nil {
		return k.Unavailable(r.Context(), err)
	}
	httpbody.WriteJSON(w, http.StatusOK, sealed)
	return nil
}
