package backups

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/kinds/kind"
)

func TestBackupsGetTheWrappedKey(t *testing.T) {
	t.Parallel()
	var stored []byte
	k := keeper{Controller: kind.Controller{
		Secret:       func(_ context.Context, name string) (string, error) { return "value of " + name, nil },
		CreateSecret: func(context.Context, string) error { return nil },
		List:         func(context.Context, string) (map[string][]byte, error) { return map[string][]byte{"": stored}, nil },
		Store: func(_ context.Context, _ string, change func([]byte) ([]byte, error)) (err error) {
			stored, err = change(stored)
			return err
		},
	}}

	for key, want := range map[string]string{"value of " + api.SecretBackupKey: "wrapped", "of another stack": ""} {
		wrapped := api.WrappedKey{KeyID: backup.KeyID(key), Data: []byte("wrapped")}
		if err := k.putWrappedKey(httptest.NewRecorder(), httptest.NewRequest(http.MethodPut, "/", nil), wrapped); err != nil {
			t.Fatal(err)
		}
		sealed, err := k.sources.sealSecrets(t.Context(), k.Controller)
		if err != nil || string(sealed.WrappedKey) != want {
			t.Errorf("with the key %q, a backup gets %+v, %v", key, sealed, err)
		}
	}
}
