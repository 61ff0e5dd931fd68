package engine

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource"
	"github.com/pulumi/pulumi/sdk/v3/go/common/resource/config"
	"golang.org/x/crypto/argon2"

	"devctl/internal/base/atomicfile"
)

// decrypted returns the resources in a state file with their secrets in plain text. `pulumi stack export --show-secrets`
// does the same, but starting it takes longer than most commands of devctl.
func decrypted(ctx context.Context, checkpoint string, o Options) (json.RawMessage, error) {
	data, err := os.ReadFile(checkpoint)
	if err != nil {
		return nil, err
	}
	return decryptedState(ctx, data, o)
}

// decryptedState is decrypted for the text of a state file, or of an export.
func decryptedState(ctx context.Context, data []byte, o Options) (json.RawMessage, error) {
	var file struct {
		Deployment map[string]any `json:"deployment"`
		Checkpoint struct {
			Latest map[string]any `json:"latest"`
		} `json:"checkpoint"`
	}
	decoder := json.NewDecoder(bytes.NewReader(data))
	decoder.UseNumber()
	if err := decoder.Decode(&file); err != nil {
		return nil, err
	}
	latest := file.Checkpoint.Latest
	if latest == nil {
		latest = file.Deployment
	}
	provider, _ := latest["secrets_providers"].(map[string]any)
	state, _ := provider["state"].(map[string]any)
	salt, _ := state["salt"].(string)
	if provider["type"] != passphraseProvider {
		return nil, errors.New("the secrets have another key")
	}
	key, err := decrypter(ctx, salt, o)
	if err != nil {
		return nil, err
	}
	if err := decrypt(ctx, key, latest); err != nil {
		return nil, err
	}
	return json.Marshal(latest)
}

// decryptedConfig returns the values of SetSecret without starting pulumi, which would derive their key again.
// It fails if that key is not the passphrase.
func (s *Stack) decryptedConfig(ctx context.Context) (map[string]string, error) {
	var file configFile
	if _, err := readYAML(s.home.config(s.options.Project, s.options.Stack), &file); err != nil {
		return nil, err
	}
	key, err := decrypter(ctx, file.Salt, s.options)
	if err != nil {
		return nil, err
	}
	values := map[string]string{}
	for name, value := range file.Config {
		if values[name], err = key.DecryptValue(ctx, value.Secure); err != nil {
			return nil, err
		}
	}
	return values, nil
}

var errPassphrase = errors.New("the passphrase is wrong")

// decrypter returns the key of a state with the given salt.
func decrypter(ctx context.Context, salt string, o Options) (config.Crypter, error) {
	parts := strings.SplitN(salt, ":", 3) // VERSION:SALT:TEXT; only the right key decrypts the text
	if len(parts) != 3 {
		return nil, errors.New("the state has no valid salt")
	}
	derive, known := derivations[parts[0]]
	if !known {
		return nil, fmt.Errorf("a newer Pulumi has encrypted the state, with a key of version %.10q: upgrade devctl", parts[0])
	}

	phrase, err := o.passphrase()
	if err != nil {
		return nil, err
	}
	raw, err := base64.StdEncoding.DecodeString(parts[1])
	if err != nil {
		return nil, err
	}
	key, err := stateKey(derive, phrase, raw, home(o.Home).key(o.Project, o.Stack))
	if err != nil {
		return nil, err
	}
	crypter := config.NewSymmetricCrypter(key)
	if _, err := crypter.DecryptValue(ctx, parts[2]); err != nil {
		return nil, errPassphrase
	}
	return crypter, nil
}

// derivation turns a passphrase into a key. It is slow, to slow down guessing.
type derivation func(phrase string, salt []byte) ([]byte, error)

// derivations are those of Pulumi, by the version in a salt. Pulumi reads v2 since 3.281.
var derivations = map[string]derivation{"v1": deriveV1, "v2": deriveV2}

func deriveV1(phrase string, salt []byte) ([]byte, error) {
	const rounds = 1_000_000
	return pbkdf2.Key(sha256.New, phrase, salt, rounds, config.SymmetricCrypterKeyBytes)
}

func deriveV2(phrase string, salt []byte) ([]byte, error) {
	const (
		passes    = 3
		memoryKiB = 64 << 10
		threads   = 4
	)
	return argon2.IDKey([]byte(phrase), salt, passes, memoryKiB, threads, config.SymmetricCrypterKeyBytes), nil
}

// generatedPhrase matches the passphrases that devctl generates. They have 128 random bits, so nobody can guess them.
var generatedPhrase = regexp.MustCompile(`^[A-Z2-7]{26,}$`)

// stateKey returns the key of a state's secrets. Deriving it takes longer than the rest of most commands. So it keeps the key of a
// generated passphrase in the file cache, encrypted with that passphrase.
func stateKey(derive derivation, phrase string, salt []byte, cache string) ([]byte, error) {
	outer := sha256.Sum256([]byte(phrase))
	block, err := aes.NewCipher(outer[:])
	if err != nil {
		return nil, err
	}
	box, err := cipher.NewGCMWithRandomNonce(block)
	if err != nil {
		return nil, err
	}
	sealed, _ := os.ReadFile(cache) // a missing file does not open
	if key, err := box.Open(nil, nil, sealed, salt); err == nil {
		return key, nil
	}
	key, err := derive(phrase, salt)
	if err == nil && generatedPhrase.MatchString(phrase) && os.MkdirAll(filepath.Dir(cache), 0o700) == nil {
		_ = atomicfile.Write(cache, box.Seal(nil, nil, key, salt), 0o600) // it only saves time
	}
	return key, err
}

// decrypt replaces the ciphertexts in v with plain texts.
func decrypt(ctx context.Context, key config.Decrypter, v any) error {
	return eachSecret(v, func(secret map[string]any, ciphertext string) (err error) {
		secret["plaintext"], err = key.DecryptValue(ctx, ciphertext)
		delete(secret, "ciphertext")
		return err
	})
}

// eachSecret visits the encrypted values in a part of a state.
func eachSecret(v any, visit func(secret map[string]any, ciphertext string) error) error {
	switch v := v.(type) {
	case []any:
		for _, item := range v {
			if err := eachSecret(item, visit); err != nil {
				return err
			}
		}
	case map[string]any:
		if ciphertext, ok := v["ciphertext"].(string); ok && v[resource.SigKey] == resource.SecretSig {
			return visit(v, ciphertext)
		}
		for _, item := range v {
			if err := eachSecret(item, visit); err != nil {
				return err
			}
		}
	}
	return nil
}
