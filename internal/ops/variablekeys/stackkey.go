package variablekeys

import (
	"context"
	"fmt"
	"strings"

	"devctl/api"
	"devctl/internal/api/servicekey"
	"devctl/internal/backup"
)

// Stack is the controllers of a running stack, for an admin.
type Stack interface {
	Controllers
	backup.Origin
}

// RotateStackKey rotates the key of the generated secrets, and keeps the values of those that the controllers have. It
// changes no service. store writes the next key into the state. That comes first, because each deployment of an admin
// sends the state's key, and so finishes an interrupted rotation.
func RotateStackKey(ctx context.Context, c Stack, key string, store func(next string) error) error {
	running, err := c.Assignments(ctx) // a later deployment may have a secret that the marks lack
	if err != nil {
		return err
	}
	secrets, err := secretsOf(ctx, c)
	if err != nil {
		return fmt.Errorf("find the generated secrets that are in use: %w", err)
	}
	if theirs := secrets[api.SecretServiceKey]; servicekey.Contains(theirs, key) { // the state is from before a rotation
		key = theirs
	}

	next := servicekey.Rotate(key, strings.Fields(secrets[servicekey.SecretMarks]))
	if err := store(next); err != nil {
		return err
	}
	return send(ctx, c, running, api.SecretServiceKey, next)
}

// secretsOf returns the secrets that the stack's next backup gets.
func secretsOf(ctx context.Context, c backup.Origin) (map[string]string, error) {
	sealed, err := c.BackupSecrets(ctx)
	if err != nil {
		return nil, err
	}
	if sealed == nil {
		return nil, fmt.Errorf("the controllers do not serve %s", api.PathBackupSecrets)
	}

	key, err := c.BackupKey(ctx)
	if err != nil {
		return nil, err
	}
	return backup.Unseal(key, *sealed)
}
