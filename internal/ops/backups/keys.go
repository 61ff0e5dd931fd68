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

	"devctl/internal/backup"
	"devctl/internal/base/atomicfile"
	"devctl/internal/base/textfile"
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

// KeepKey copies the stack's key to this machine. It returns the file if it is new.
func KeepKey(ctx context.Context, c ops.BackupAPI, keys Keys) (file string, err error) {
	key, err := ops.Ask(ctx, c.BackupKey)
	if err != nil {
		return "", err
	}
	return keys.add(key)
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
		if _, err := k.add(key); err != nil {
			return fmt.Errorf("store the key for backups: %w", err)
		}
	}
	return nil
}

// add stores a key. It returns the file if it is new.
func (k Keys) add(key string) (file string, err error) {
	id := backup.KeyID(key)
	if _, err := k.Read(id); err == nil {
		return "", nil
	}
	if err := os.MkdirAll(string(k), 0o700); err != nil {
		return "", err
	}
	return k.file(id), atomicfile.Write(k.file(id), []byte(key+"\n"), 0o600)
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
	_, err = k.add(key)
	return err
}
