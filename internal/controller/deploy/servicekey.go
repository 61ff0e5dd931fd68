package deploy

import (
	"errors"
	"net/http"

	"devctl/api"
	"devctl/internal/api/servicekey"
	"devctl/internal/kinds/kind"
)

// checkKeepsServiceKey is checkServiceKey for the stored key.
func (h API) checkKeepsServiceKey(r *http.Request, sent string) error {
	stored, err := h.Secret(r.Context(), api.SecretServiceKey)
	if err != nil && !errors.Is(err, kind.ErrNoSecret) {
		return h.Unavailable(r.Context(), err)
	}
	return checkServiceKey(stored, sent)
}

// checkServiceKey refuses a sender that would undo a rotation of the key of the generated secrets.
func checkServiceKey(stored, sent string) error {
	if sent != "" && sent != stored && servicekey.Contains(stored, sent) {
		return kind.Refuse(http.StatusConflict, "Get the stack's present state with `devctl stack import`.",
			"your state is from before the rotation of the stack's keys, so nothing was changed")
	}
	return nil
}
