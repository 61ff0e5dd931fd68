package backups

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"devctl/api"
	"devctl/internal/backup"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/textfile"
	"devctl/internal/clouds/driver"
	"devctl/internal/ops"
)

// Keys is a folder with the keys for the volumes and secrets in backups. It outlives the stack, and is apart from the backups.
type Keys string

// KeysOf returns that of a stack in devctl's data folder.
func KeysOf(home, stack string) Keys {
	return Keys(filepath.Join(home, "backup-keys", stack))
}

func (k Keys) file(id string) string { return filepath.Join(string(k), filepath.Base(id+".key")) }

// Read returns the key with an ID.
func (k Keys) Read(id string) (string, error) {
	text, err := os.ReadFile(k.file(id))
	key := strings.TrimSpace(string(text))
	if err == nil && backup.KeyID(key) != id {
		err = fmt.Errorf("%s contains another key", k.file(id))
	}
	return key, err
}

// KeepKey copies the stack's key to this machine, and returns it.
func KeepKey(ctx context.Context, c ops.BackupAPI, keys Keys) (string, error) {
	key, err := ops.Ask(ctx, c.BackupKey)
	if err != nil {
		return "", err
	}
	return key, keys.add(key)
}

// WrapKey encrypts the stack's key, and lets the controllers store it in each further backup.
func WrapKey(ctx context.Context, c ops.BackupAPI, key string, cipher driver.Cipher) error {
	data, err := cipher.Encrypt(ctx, []byte(key))
	if err != nil {
		return fmt.Errorf("encrypt the key: %w", err)
	}
	return c.SetWrappedKey(ctx, api.WrappedKey{KeyID: backup.KeyID(key), Data: data})
}

// Unwrap adds the keys that this machine lacks from the backups, which are sorted from the latest. It only tries the
// latest copy of each key, because each attempt is slow on purpose. It skips a key that no cipher opens.
func (k Keys) Unwrap(ctx context.Context, all []Stored, ciphers []driver.Cipher) error {
	tried := map[string]bool{}
	for _, b := range all {
		if b.Secrets == nil || b.Secrets.WrappedKey == nil || tried[b.Secrets.KeyID] {
			continue
		}
		tried[b.Secrets.KeyID] = true
		if err := k.unwrap(ctx, *b.Secrets, ciphers); err != nil {
			return err
		}
	}
	return nil
}

func (k Keys) unwrap(ctx context.Context, sealed api.SealedSecrets, ciphers []driver.Cipher) error {
	if _, err := k.Read(sealed.KeyID); err == nil {
		return nil
	}
	for _, cipher := range ciphers {
		key, err := cipher.Decrypt(ctx, sealed.WrappedKey)
		if err == nil && backup.KeyID(string(key)) == sealed.KeyID {
			return k.AddAll([]string{string(key)})
		}
	}
	return nil
}

// All returns the intact keys, sorted by their IDs.
func (k Keys) All() (keys []string, err error) {
	files, err := os.ReadDir(string(k))
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list the keys for backups: %w", err)
	}
	for _, file := range files {
		if key, err := k.Read(strings.TrimSuffix(file.Name(), ".key")); err == nil {
			keys = append(keys, key)
		}
	}
	return keys, nil
}

// AddAll stores keys next to the existing ones.
func (k Keys) AddAll(keys []string) error {
	for _, key := range keys {
		if err := k.add(key); err != nil {
			return fmt.Errorf("store the key for backups: %w", err)
		}
	}
	return nil
}

// add stores a key, unless it exists.
func (k Keys) add(key string) error {
	id := backup.KeyID(key)
	if _, err := k.Read(id); err == nil {
		return nil
	}
	if err := os.MkdirAll(string(k), 0o700); err != nil {
		return err
	}
	return atomicfile.Write(k.file(id), []byte(key+"\n"), 0o600)
}

// keyText matches a key, as the controllers create it.
var keyText = regexp.MustCompile(`^[A-Z2-7]{26,64}$`)

// Import adds the key in a file.
func (k Keys) Import(file string) error {
	text, err := textfile.HeadOf(file)
	if err != nil {
		return fmt.Errorf("read the key of the backups: %w", err)
	}
	key := strings.TrimSpace(string(text))
	if !keyText.MatchString(key) {
		return ops.Inputf("%s is not a key for backups: these are in backup-keys/STACK in devctl's data folder", file)
	}
	return k.add(key)
}
