package engine

import (
	"crypto/rand"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pulumi/pulumi/sdk/v3/go/common/resource/config"

	"devctl/test/size"
)

func TestStateKey(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	generated, cache := rand.Text(), filepath.Join(t.TempDir(), "key")
	secret, err := config.NewSymmetricCrypterFromPassphrase(generated, []byte("salt")).EncryptValue(t.Context(), "secret")
	if err != nil {
		t.Fatal(err)
	}
	var before []byte
	for _, tc := range []struct {
		name, phrase, salt string
		opens, stores      bool
	}{
		{"a passphrase that a person chose", "correct horse battery staple", "salt", false, false},
		{"the first time", generated, "salt", true, true},
		{"the second time", generated, "salt", true, false},
		{"another passphrase", rand.Text(), "salt", false, true},
		{"another state", generated, "pepper", false, true},
		{"the first state again", generated, "salt", true, true},
	} {
		key, err := stateKey(deriveV1, tc.phrase, []byte(tc.salt), cache)
		if err != nil {
			t.Fatal(err)
		}
		plain, _ := config.NewSymmetricCrypter(key).DecryptValue(t.Context(), secret)
		after, _ := os.ReadFile(cache)
		if opens, stores := plain == "secret", string(after) != string(before); opens != tc.opens || stores != tc.stores {
			t.Errorf("%s: opens the secret: %v, stores a key: %v", tc.name, opens, stores)
		}
		before = after
	}
}

func TestVersionsOfSalts(t *testing.T) {
	t.Parallel()
	const rest = ":c2l4dGVlbiBieXRlcyBvaw==:v1:OqBrm8CfdWLVjkIj:IepE6UnelDaZcVYlg4ZGmI3ueCLmvQ==" // of the passphrase "of the team"
	o := Options{Home: t.TempDir(), Passphrase: "of the team"}
	if _, err := decrypter(t.Context(), "v2"+rest, o); err != nil {
		t.Errorf("v2: %v", err)
	}
	if _, err := decrypter(t.Context(), "v3"+rest, o); err == nil || !strings.Contains(err.Error(), `version "v3"`) {
		t.Errorf("v3: %v", err)
	}

	o.Passphrase = "another"
	if _, err := decrypter(t.Context(), "v2"+rest, o); !errors.Is(err, errPassphrase) {
		t.Errorf("v2 with another passphrase: %v", err)
	}
}
