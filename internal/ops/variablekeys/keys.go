// Package variablekeys finds the key for the secret variables of a stack's services.
//
// It is the key of the stack's generated secrets, which the state, the controllers and the backups have. The file has a
// copy, so variables can be set before the stack exists. The first update then gives the stack this key.
// A rotation gives the file its own key, also if the stack is not up, and shares it with the controllers.
package variablekeys

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/api/servicekey"
	"devctl/internal/base/secretfile"
	"devctl/internal/clouds/driver"
)

// Keys are the ways to the key of one stack.
type Keys struct {
	Owner string // PROJECT/STACK
	// Ciphers decrypt the file's copy. The first one is that of the state, and also encrypts.
	Ciphers []driver.Cipher
	// Stack returns the key in the state or in a backup, or "" if the stack has none yet.
	Stack func(context.Context) (string, error)
}

// stored is the file's copy of the key.
type stored struct {
	key, owner string
	current    bool // it is encrypted like the state
}

func (k Keys) stored(ctx context.Context, f secretfile.File) (stored, error) {
	if f.Key == nil {
		return stored{}, errors.New("the line with the key is missing")
	}
	var failed error
	for i, cipher := range k.Ciphers {
		plain, err := cipher.Decrypt(ctx, f.Key)
		if err == nil {
			owner, key, _ := strings.Cut(string(plain), "\n")
			return stored{key: key, owner: owner, current: i == 0}, nil
		}
		failed = cmp.Or(failed, err)
	}
	return stored{}, failed
}

// ForeignError means that neither this machine nor its stack has the key of a file.
type ForeignError struct{ error }

// Open decrypts the variables.
func (k Keys) Open(ctx context.Context, f secretfile.File) (map[string]string, error) {
	if len(f.Entries) == 0 {
		return nil, nil
	}
	own, locked := k.stored(ctx, f)
	if locked == nil {
		return f.Open(servicekey.Hasher(own.key))
	}
	key, err := k.Stack(ctx)
	if err != nil { // the stack may have the key
		return nil, locked
	}
	if key != "" {
		if values, err := f.Open(servicekey.Hasher(key)); err == nil {
			return values, nil
		}
	}
	return nil, ForeignError{locked}
}

// ForNewStack returns the key that a new stack must get, or "" if any will do. A file that was copied from another
// stack does not pass on its key: both stacks would have the same generated secrets.
func (k Keys) ForNewStack(ctx context.Context, f secretfile.File) string {
	if own, err := k.stored(ctx, f); err == nil && own.owner == k.Owner && !f.OwnKey {
		return own.key
	}
	return ""
}

// Set adds values to the file and writes it. If the file must have another key, it encrypts all values again.
func (k Keys) Set(ctx context.Context, f secretfile.File, values map[string]string, now time.Time) error {
	kept, err := k.Open(ctx, f)
	if err != nil {
		return fmt.Errorf("decrypt %s: %w", f.Path, err)
	}

	own, _ := k.stored(ctx, f)                     // an unreadable copy is replaced
	if f.OwnKey && own.key != "" && !own.current { // an old checkout, whose key the former passphrase opens
		ofStack, err := k.Stack(ctx)
		if err != nil {
			return err
		}
		f.OwnKey = !servicekey.IsRotated(ofStack)
	}
	key, err := k.keyFor(ctx, f)
	if err != nil {
		return err
	}

	if own != (stored{key: key, owner: k.Owner, current: true}) {
		if err := k.encryptAll(ctx, &f, key, kept); err != nil {
			return err
		}
	}

	for name, value := range values {
		if old, found := kept[name]; found && old == value {
			continue
		}
		if err := f.Set(servicekey.Hasher(key), name, value, now); err != nil {
			return err
		}
	}
	return f.Write()
}

// keyFor returns the key that a file must have.
func (k Keys) keyFor(ctx context.Context, f secretfile.File) (key string, err error) {
	if !f.OwnKey {
		if key, err = k.Stack(ctx); err != nil {
			return "", err
		}
	}
	if own, _ := k.stored(ctx, f); own.owner == k.Owner { // an unreadable copy has no owner
		key = cmp.Or(key, own.key)
	}
	return cmp.Or(key, rand.Text()), nil
}

// Rotate writes the file with a new key of its own, so that its old versions do not open later values.
func (k Keys) Rotate(ctx context.Context, f secretfile.File) error {
	values, err := k.Open(ctx, f)
	if err != nil {
		return fmt.Errorf("decrypt %s: %w", f.Path, err)
	}

	f.OwnKey = true
	if err := k.encryptAll(ctx, &f, rand.Text(), values); err != nil {
		return err
	}
	return f.Write()
}

func (k Keys) encryptAll(ctx context.Context, f *secretfile.File, key string, values map[string]string) (err error) {
	if f.Key, err = k.Ciphers[0].Encrypt(ctx, []byte(k.Owner+"\n"+key)); err != nil {
		return err
	}
	for name, value := range values {
		if err := f.Set(servicekey.Hasher(key), name, value, f.Entries[name].Set); err != nil {
			return err
		}
	}
	return nil
}

// Controllers are those of a running stack.
type Controllers interface {
	Hash(ctx context.Context, text string) (string, error)
	Assignments(ctx context.Context) (api.Assigned, error)
	Deploy(ctx context.Context, req api.DeployRequest) (api.DeployResponse, error)
}

// Share gives the controllers a file's own key, for operators and backups. It changes no service.
func (k Keys) Share(ctx context.Context, f secretfile.File, c Controllers) error {
	own, err := k.stored(ctx, f)
	if err != nil {
		return err
	}
	const probe = secretfile.OwnKeyPrefix
	if sum, err := c.Hash(ctx, probe); err == nil && sum == servicekey.Hash(own.key, probe) {
		return nil
	}

	running, err := c.Assignments(ctx)
	if err != nil {
		return err
	}
	return send(ctx, c, running, api.SecretVariablesKey, own.key)
}

// send adds a secret to the running deployment, unless there is another one by now.
func send(ctx context.Context, c Controllers, running api.Assigned, name, value string) error {
	if running.Deployment == nil {
		return nil
	}
	req := api.DeployRequest{Deployment: *running.Deployment, Secrets: map[string]string{name: value}, Base: running.Deployed}
	_, err := c.Deploy(ctx, req)
	return err
}
