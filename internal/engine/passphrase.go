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
	"devctl/internal/base/secretfile"
)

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
	if o := s.options; o.OwnPassphrase {
		return fmt.Errorf(foreignPassphrase+", which this machine lacks: set %s to what `devctl stack passphrase` prints there",
			o.Stack, secretfile.PassphraseVariableOf(o.Stack))
	}
	if s.options.Passphrase != "" {
		return fmt.Errorf(foreignPassphrase+", but %s has another one: correct or unset it", s.options.Stack, secretfile.PassphraseVariable)
	}
	return fmt.Errorf(foreignPassphrase+", but %s is another one, which your other stacks need: set %s to the creator's, "+
		"or set DEVCTL_HOME to a new folder, and copy the creator's file there (mode 0600)",
		s.options.Stack, s.home.passphraseOf(s.options), secretfile.PassphraseVariable)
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
		dir, isFiles := home(o.Home).stateDir(o.Backend)
		if isNew := !o.IsKnown() && !(isFiles && files{dir, o.Project}.exists(o.Stack)); isNew {
			if err := home(o.Home).createOwnPassphrase(o); err != nil {
				return "", err
			}
		}
		if err := home(o.Home).createPassphrase(o, rand.Text()); err != nil {
			return "", fmt.Errorf("create passphrase: %w", err)
		}
	}
	return p.Options.passphrase()
}

// Keep stores Options.Passphrase as the stack's own. The one that it replaces stays among the Former ones.
func (p Passphrase) Keep() error {
	o := p.Options
	own := home(o.Home).ownPassphrase(o.Project, o.Stack)
	replaced, err := os.ReadFile(own)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("store the passphrase: %w", err)
	}

	err = o.remember(strings.TrimSpace(string(replaced)))
	if err == nil {
		err = atomicfile.Write(own, []byte(o.Passphrase+"\n"), 0o600)
	}
	if err != nil {
		return fmt.Errorf("store the passphrase: %w", err)
	}
	return nil
}

func (o Options) formerFile() string {
	return home(o.Home).ownPassphrase(o.Project, o.Stack) + ".former"
}

// remember adds a passphrase to the former ones, unless it is empty.
func (o Options) remember(phrase string) error {
	if err := os.MkdirAll(filepath.Dir(o.formerFile()), 0o700); err != nil {
		return err
	}
	known, err := os.ReadFile(o.formerFile())
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	if phrase == "" {
		return nil
	}
	return atomicfile.Write(o.formerFile(), append([]byte(phrase+"\n"), known...), 0o600)
}

// Former returns the other passphrases that this machine may have used for the stack. Old commits, exports and backups
// still need them.
func (p Passphrase) Former() (all []Passphrase) {
	o, h := p.Options, home(p.Options.Home)
	phrases := []string{o.FormerPassphrase}
	for _, file := range []string{h.ownPassphrase(o.Project, o.Stack), o.formerFile(), h.passphrase()} {
		text, _ := os.ReadFile(file) // each is optional
		phrases = append(phrases, strings.Split(string(text), "\n")...)
	}

	current, _ := o.passphrase() // there may be none
	seen := map[string]bool{"": true, current: true}
	for _, phrase := range phrases {
		if o.Passphrase = strings.TrimSpace(phrase); !seen[o.Passphrase] {
			seen[o.Passphrase] = true
			all = append(all, Passphrase{o})
		}
	}
	return all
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
	const next = "set " + secretfile.PassphraseVariable + " to that of the stack"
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
	key, err := stateKey(deriveV1, phrase, salt, filepath.Join(home(o.Home).stack(o.Project, o.Stack), "variables-key"))
	if err != nil {
		return nil, err
	}
	return config.NewSymmetricCrypter(key), nil
}
