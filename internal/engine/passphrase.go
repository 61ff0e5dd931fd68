package engine

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource/config"

	"devctl/internal/base/atomicfile"
)

// PassphraseVariable is the environment variable for Options.Passphrase.
const PassphraseVariable = "DEVCTL_PASSPHRASE"

// passphrase returns the given passphrase, or else the one in the data folder.
func (o Options) passphrase() (string, error) {
	if o.Passphrase != "" {
		return o.Passphrase, nil
	}
	text, err := os.ReadFile(home(o.Home).passphraseOf(o))
	return strings.TrimSpace(string(text)), err
}

const foreignPassphrase = "the secrets of stack %q are encrypted with the passphrase of its creator"

func (s *Stack) wrongPassphrase() error {
	if s.options.Passphrase != "" {
		return fmt.Errorf(foreignPassphrase+", but %s has another one: correct or unset it", s.options.Stack, PassphraseVariable)
	}
	return fmt.Errorf(foreignPassphrase+", but %s is another one, which your other stacks need: set %s to the creator's, "+
		"or set DEVCTL_HOME to a new folder, and copy the creator's file there (mode 0600)",
		s.options.Stack, s.home.passphraseOf(s.options), PassphraseVariable)
}

const saltSize = 16

// Passphrase encrypts small values with the passphrase of a stack. It needs neither the state nor pulumi.
type Passphrase struct{ Options Options }

// Text returns the passphrase. It generates one if there is none yet.
func (p Passphrase) Text() (string, error) {
	if o := p.Options; o.Passphrase == "" {
		if err := os.MkdirAll(o.Home, 0o700); err != nil {
			return "", err
		}
		if err := home(o.Home).createPassphrase(o, rand.Text()); err != nil {
			return "", fmt.Errorf("create passphrase: %w", err)
		}
	}
	return p.Options.passphrase()
}

// Keep stores Options.Passphrase for the stack. It only becomes that of all stacks if the machine has none yet.
func (p Passphrase) Keep() error {
	o, h := p.Options, home(p.Options.Home)
	phrase, own := o.Passphrase, h.ownPassphrase(o.Project, o.Stack)
	if err := os.MkdirAll(filepath.Dir(own), 0o700); err != nil {
		return fmt.Errorf("store the passphrase: %w", err)
	}
	o.Passphrase = ""
	_ = h.createPassphrase(o, phrase) // it refuses if other states need another one
	if kept, _ := o.passphrase(); kept == phrase {
		return nil
	}
	if err := atomicfile.Write(own, []byte(phrase+"\n"), 0o600); err != nil {
		return fmt.Errorf("store the passphrase: %w", err)
	}
	return nil
}

// Encrypt generates the passphrase if there is none yet.
func (p Passphrase) Encrypt(ctx context.Context, plain []byte) ([]byte, error) {
	if _, err := p.Text(); err != nil {
		return nil, err
	}
	salt := make([]byte, saltSize)
	rand.Read(salt)
	crypter, err := p.crypter(salt)
	if err != nil {
		return nil, err
	}
	text, err := crypter.EncryptValue(ctx, string(plain))
	return append(salt, text...), err
}

// Decrypt reverses Encrypt.
func (p Passphrase) Decrypt(ctx context.Context, sealed []byte) ([]byte, error) {
	if len(sealed) < saltSize {
		return nil, errors.New("the key is missing")
	}
	const next = "set " + PassphraseVariable + " to that of the stack"
	crypter, err := p.crypter(sealed[:saltSize])
	if errors.Is(err, fs.ErrNotExist) {
		return nil, errors.New("this machine has no passphrase: " + next)
	}
	if err != nil {
		return nil, err
	}
	plain, err := crypter.DecryptValue(ctx, string(sealed[saltSize:]))
	if err != nil {
		return nil, fmt.Errorf("%w: %s", errPassphrase, next)
	}
	return []byte(plain), nil
}

func (p Passphrase) crypter(salt []byte) (config.Crypter, error) {
	o := p.Options
	phrase, err := o.passphrase()
	if err != nil {
		return nil, err
	}
	key, err := stateKey(phrase, salt, filepath.Join(home(o.Home).stack(o.Project, o.Stack), "variables-key"))
	if err != nil {
		return nil, err
	}
	return config.NewSymmetricCrypter(key), nil
}
