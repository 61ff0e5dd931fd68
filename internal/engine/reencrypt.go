package engine

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource/config"
	"go.yaml.in/yaml/v3"

	"devctl/internal/base/atomicfile"
	"devctl/internal/base/secretfile"
)

// Pulumi's change-secrets-provider cannot continue after an interruption: it replaces the key before the state.

// Rotate gives a stack's state and imported secrets a new passphrase, stores it and returns it. If it is interrupted,
// Reencrypt undoes it.
func Rotate(ctx context.Context, o Options) (string, error) {
	phrase := rand.Text()
	if err := o.remember(phrase); err != nil { // before anything needs it
		return "", fmt.Errorf("store the passphrase: %w", err)
	}
	if o.Passphrase != "" {
		o.FormerPassphrase = o.Passphrase
	}
	o.Passphrase = phrase

	if err := Reencrypt(ctx, o); err != nil {
		return "", err
	}
	return phrase, Passphrase{o}.Keep()
}

// Reencrypt encrypts a stack's state and imported secrets with its present passphrase, if they have a former one.
func Reencrypt(ctx context.Context, o Options) error {
	s, err := open(o)
	if err != nil {
		return err
	}
	state, found, err := s.peek(ctx)
	if err != nil {
		return err
	}
	s.backend.learn(found)

	salt := state.Deployment.Secrets.State.Salt
	if salt != "" {
		if salt, err = s.reencryptState(ctx, salt); err != nil {
			return fmt.Errorf("encrypt the state of stack %q again: %w", o.Stack, err)
		}
	}
	return s.reencryptImported(ctx, salt)
}

// anyKey returns the key for a salt, from the present passphrase or a former one.
func anyKey(ctx context.Context, salt string, o Options) (key config.Crypter, present bool, err error) {
	for i, p := range append([]Passphrase{{o}}, Passphrase{o}.Former()...) {
		key, err = decrypter(ctx, salt, p.Options)
		if !errors.Is(err, errPassphrase) && !errors.Is(err, fs.ErrNotExist) {
			return key, i == 0, err
		}
	}
	return nil, false, errPassphrase
}

// newKey returns a key from the present passphrase, and its salt in Pulumi's format.
func newKey(ctx context.Context, o Options) (key config.Crypter, salt string, err error) {
	phrase, err := o.passphrase()
	if err != nil {
		return nil, "", err
	}
	raw := make([]byte, saltSize)
	rand.Read(raw)
	derived, err := stateKey(deriveV1, phrase, raw, home(o.Home).key(o.Project, o.Stack))
	if err != nil {
		return nil, "", err
	}

	key = config.NewSymmetricCrypter(derived)
	proof, err := key.EncryptValue(ctx, "pulumi")
	return key, "v1:" + base64.StdEncoding.EncodeToString(raw) + ":" + proof, err
}

// createSalt chooses the salt of a new stack with a passphrase. A later Pulumi would choose a version that the Pulumi
// of a colleague may not read.
func (s *Stack) createSalt(ctx context.Context) error {
	o := s.options
	path := filepath.Join(s.workDir, configName(o.Stack))
	if _, err := os.Stat(path); err == nil || s.Exists() || s.imports || o.secretsProvider() != passphraseProvider {
		return nil
	}

	_, salt, err := newKey(ctx, o)
	if err != nil {
		return err
	}
	text, err := yaml.Marshal(configFile{Salt: salt})
	if err != nil {
		return err
	}
	if err := atomicfile.Create(path, s.workDir, text, 0o600); !errors.Is(err, fs.ErrExist) {
		return err
	}
	return nil // another process was faster
}

func reencrypted(ctx context.Context, ciphertext string, from, to config.Crypter) (string, error) {
	plain, err := from.DecryptValue(ctx, ciphertext)
	if err != nil {
		return "", err
	}
	return to.EncryptValue(ctx, plain)
}

// reencryptState returns the salt that the state has afterwards.
func (s *Stack) reencryptState(ctx context.Context, oldSalt string) (string, error) {
	from, present, err := anyKey(ctx, oldSalt, s.options)
	if errors.Is(err, errPassphrase) {
		return "", s.wrongPassphrase()
	}
	if err != nil || present {
		return oldSalt, err
	}
	to, salt, err := newKey(ctx, s.options)
	if err != nil {
		return "", err
	}

	// Deriving the keys takes long, and a colleague may have changed the state meanwhile.
	data, err := s.exportRaw(ctx)
	if err != nil {
		return "", err
	}
	var state map[string]any
	decoder := json.NewDecoder(bytes.NewReader(bytes.ReplaceAll(data, []byte(oldSalt), []byte(salt))))
	decoder.UseNumber()
	if err := decoder.Decode(&state); err != nil {
		return "", err
	}
	err = eachSecret(state, func(secret map[string]any, ciphertext string) (err error) {
		secret["ciphertext"], err = reencrypted(ctx, ciphertext, from, to)
		return err
	})
	if err != nil {
		return "", err
	}
	if data, err = json.Marshal(state); err != nil {
		return "", err
	}

	// The stack's own workspace still has the old salt.
	elsewhere := *s
	if elsewhere.workDir, err = os.MkdirTemp("", "devctl-state-"); err != nil {
		return "", err
	}
	defer os.RemoveAll(elsewhere.workDir)
	return salt, elsewhere.Import(ctx, data, false)
}

// configFile is the file with a stack's imported secrets, if a passphrase encrypts them.
type configFile struct {
	Salt   string                 `yaml:"encryptionsalt"`
	Config map[string]secureValue `yaml:"config,omitempty"`
}

type secureValue struct {
	Secure string `yaml:"secure"`
}

// followState makes this machine's imported secrets follow a shared state to which a colleague has given a new passphrase.
func (s *Stack) followState(ctx context.Context, stateSalt string) error {
	var file configFile
	_, err := readYAML(s.home.config(s.options.Project, s.options.Stack), &file)
	if err != nil || stateSalt == "" || file.Salt == "" || file.Salt == stateSalt {
		return nil // the readers of the file report its errors
	}
	if _, err := decrypter(ctx, stateSalt, s.options); err != nil {
		return nil // and those of the state report this one
	}
	return s.reencryptImported(ctx, stateSalt)
}

// reencryptImported gives the imported secrets the state's salt, which is one of the present passphrase or "".
func (s *Stack) reencryptImported(ctx context.Context, salt string) error {
	o := s.options
	path := s.home.config(o.Project, o.Stack)
	var file configFile
	if _, err := readYAML(path, &file); err != nil || file.Salt == "" || file.Salt == salt {
		return err
	}

	from, _, err := anyKey(ctx, file.Salt, o)
	if err != nil && len(file.Config) > 0 {
		return fmt.Errorf("the imported secrets of stack %q have a former passphrase: run the command once with that in %s, "+
			"and the present one in %s", o.Stack, secretfile.PassphraseVariable, secretfile.PassphraseVariableOf(o.Stack))
	}
	var to config.Crypter
	if salt == "" {
		to, salt, err = newKey(ctx, o)
	} else {
		to, err = decrypter(ctx, salt, o)
	}
	if err != nil {
		return err
	}

	file.Salt = salt
	for name, value := range file.Config {
		if value.Secure, err = reencrypted(ctx, value.Secure, from, to); err != nil {
			return fmt.Errorf("encrypt the secret %s again: %w", name, err)
		}
		file.Config[name] = value
	}
	text, err := yaml.Marshal(file)
	if err != nil {
		return err
	}
	return atomicfile.Write(path, text, 0o600)
}

// salt returns that of a state's passphrase, or "".
func (b files) salt(stack string) string {
	var file struct {
		Checkpoint struct {
			Latest struct {
				Secrets struct {
					State struct{ Salt string }
				} `json:"secrets_providers"`
			}
		}
	}
	data, _ := os.ReadFile(b.checkpoint(stack)) // a new stack has none
	_ = json.Unmarshal(data, &file)
	return file.Checkpoint.Latest.Secrets.State.Salt
}
