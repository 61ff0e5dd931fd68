package engine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// withoutWriting calls use with a stack that exists, and is as an update would find it. For a new stack and for a state that
// needs a migration, that is a temporary copy. So neither the backend nor this machine's record of the stack changes.
func (s *Stack) withoutWriting(ctx context.Context, use func(*Stack) error) error {
	state, err := s.migrated(ctx)
	if err != nil {
		return err
	}
	if state == nil && s.Exists() {
		return use(s)
	}
	if err := s.checkSecretsProvider(); err != nil {
		return err
	}

	dir, err := os.MkdirTemp("", "devctl-state-")
	if err != nil {
		return fmt.Errorf("copy the state of stack %q: %w", s.options.Stack, err)
	}
	defer os.RemoveAll(dir)
	copied, err := s.scratch(dir)
	if err != nil {
		return fmt.Errorf("copy the state of stack %q: %w", s.options.Stack, err)
	}

	if state != nil {
		if err := copied.Import(ctx, state, false); err != nil {
			return err
		}
	}
	return use(copied)
}

// scratch returns an empty stack with its state and its workspace in dir. It has the imported secrets.
func (s *Stack) scratch(dir string) (*Stack, error) {
	imported, err := s.Secrets()
	if err != nil {
		return nil, err
	}
	o := s.options
	o.Backend = fileScheme + dir
	needsKey := s.Exists() || len(imported) > 0
	if !needsKey {
		o.SecretsProvider = ""
		o.Passphrase = rand.Text()
	}

	copied, err := open(o)
	if err != nil {
		return nil, err
	}
	copied.workDir = dir
	if needsKey {
		config, err := os.ReadFile(s.home.config(o.Project, o.Stack))
		if err == nil {
			err = os.WriteFile(filepath.Join(dir, configName(o.Stack)), config, 0o600)
		}
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
	}
	return copied, files{dir: dir, project: o.Project}.create(o.Stack, dir)
}
