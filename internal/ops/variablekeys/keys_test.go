package variablekeys

import (
	"context"
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/api/servicekey"
	"devctl/internal/base/secretfile"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/test/size"
)

// TestKeys follows a file from before the first update of its stack into a copy for another one.
func TestKeys(t *testing.T) {
	size.Long(t, "it derives many keys from passphrases")
	t.Parallel()
	ctx, path := t.Context(), filepath.Join(t.TempDir(), "secrets")
	user := func(owner, passphrase, stackKey string) Keys {
		cipher := engine.Passphrase{Options: engine.Options{Home: t.TempDir(), Passphrase: passphrase}}
		return Keys{owner, []driver.Cipher{cipher}, func(context.Context) (string, error) { return stackKey, nil }}
	}
	file := func() secretfile.File {
		f, err := secretfile.Read(path)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}
	want := map[string]string{}
	set := func(k Keys, name string) {
		want[name] = "value of " + name
		if err := k.Set(ctx, file(), map[string]string{name: want[name]}, time.Now()); err != nil {
			t.Fatal(err)
		}
	}
	opens := func(stackKey string) bool { // without a passphrase
		got, _ := user("shop/prod", "", stackKey).Open(ctx, file())
		return maps.Equal(got, want)
	}

	set(user("shop/prod", "one", ""), "A")
	key, first := user("shop/prod", "one", "").ForNewStack(ctx, file()), file().String()
	if !opens(key) || opens("") || opens("another") {
		t.Error("the key of the new stack must open the file, and no other")
	}
	set(user("shop/prod", "one", key), "B")
	if !strings.HasPrefix(file().String(), first) {
		t.Error("a new variable has changed other lines")
	}
	set(user("shop/prod", "two", key), "C") // recovered without the passphrase
	if user("shop/prod", "two", "").ForNewStack(ctx, file()) != key {
		t.Error("the new passphrase does not open the key")
	}
	if user("shop/test", "two", "").ForNewStack(ctx, file()) != "" {
		t.Error("another stack gets the key from a copied file")
	}
	set(user("shop/test", "two", "its own"), "D")
	if !opens("its own") || opens(key) {
		t.Error("the copy does not have the key of its stack")
	}
	swapped := file()
	swapped.Entries["A"] = swapped.Entries["B"]
	if _, err := swapped.Open(servicekey.Hasher("its own")); err == nil {
		t.Error("a value opens under another name")
	}
}

// plain stands for a passphrase.
type plain struct{}

func (plain) Encrypt(_ context.Context, text []byte) ([]byte, error) { return text, nil }
func (plain) Decrypt(_ context.Context, text []byte) ([]byte, error) { return text, nil }

// controllers store the secrets of a deployment.
type controllers struct{ sent []api.DeployRequest }

func (c *controllers) Hash(_ context.Context, text string) (string, error) {
	if len(c.sent) == 0 {
		return "", errors.New("no key")
	}
	return api.ServiceHash([]byte(c.sent[0].Secrets[api.SecretVariablesKey]), text), nil
}

func (c *controllers) Assignments(context.Context) (api.Assigned, error) {
	return api.Assigned{Deployment: &api.Deployment{Stack: "prod"}, Deployed: "r1"}, nil
}

func (c *controllers) Deploy(_ context.Context, req api.DeployRequest) (api.DeployResponse, error) {
	c.sent = append(c.sent, req)
	return api.DeployResponse{}, nil
}

func TestRotatedFileHasItsOwnKey(t *testing.T) {
	t.Parallel()
	ctx, path := t.Context(), filepath.Join(t.TempDir(), "secrets")
	keys := Keys{"shop/prod", []driver.Cipher{plain{}}, func(context.Context) (string, error) { return "stack's", nil }}
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file := func() secretfile.File {
		f, err := secretfile.Read(path)
		must(err)
		return f
	}
	must(keys.Set(ctx, file(), map[string]string{"A": "a"}, time.Now()))

	leaked := []string{"stack's"}
	for range 2 {
		must(keys.Rotate(ctx, file()))
		own, _ := keys.stored(ctx, file())
		if values, err := keys.Open(ctx, file()); err != nil || values["A"] != "a" || slices.Contains(leaked, own.key) {
			t.Fatalf("got %q, %v, with the key %q", values, err, own.key)
		}
		leaked = append(leaked, own.key)
	}

	emptied := file()
	clear(emptied.Entries)
	must(emptied.Write())
	must(keys.Set(ctx, file(), map[string]string{"B": "b"}, time.Now()))
	for _, key := range leaked[:2] {
		if _, err := file().Open(servicekey.Hasher(key)); err == nil {
			t.Errorf("the former key %q opens a later value", key)
		}
	}
	if key := keys.ForNewStack(ctx, file()); key != "" {
		t.Errorf("a new stack generates its secrets from %q", key)
	}

	var c controllers
	must(keys.Share(ctx, file(), &c))
	must(keys.Share(ctx, file(), &c))
	if len(c.sent) != 1 || len(c.sent[0].Secrets) != 1 || c.sent[0].Base != "r1" {
		t.Errorf("the controllers got %+v", c.sent)
	}
	values, err := file().Open(func(text string) (string, error) {
		if !strings.HasPrefix(text, secretfile.OwnKeyPrefix) {
			t.Errorf("the controllers would hash %q with the stack's key", text)
		}
		return c.Hash(ctx, text)
	})
	if err != nil || values["B"] != "b" {
		t.Errorf("an operator gets %q, %v", values, err)
	}
}

func TestOldCheckoutGetsTheRotatedKey(t *testing.T) {
	size.Long(t, "it derives keys from passphrases")
	t.Parallel()
	ctx := t.Context()
	cipher := func(passphrase string) driver.Cipher {
		return engine.Passphrase{Options: engine.Options{Home: t.TempDir(), Passphrase: passphrase}}
	}
	stackKey := func(key string) func(context.Context) (string, error) {
		return func(context.Context) (string, error) { return key, nil }
	}
	read := func(path string) secretfile.File {
		f, err := secretfile.Read(path)
		if err != nil {
			t.Fatal(err)
		}
		return f
	}

	path := filepath.Join(t.TempDir(), "secrets")
	before := Keys{"shop/prod", []driver.Cipher{cipher("old")}, stackKey("first")}
	if err := before.Rotate(ctx, read(path)); err != nil {
		t.Fatal(err)
	}
	leaked, err := before.stored(ctx, read(path))
	if err != nil {
		t.Fatal(err)
	}

	after := Keys{"shop/prod", []driver.Cipher{cipher("new"), cipher("old")}, stackKey(servicekey.Rotate("first", nil))}
	if err := after.Set(ctx, read(path), map[string]string{"LATE": "value"}, time.Now()); err != nil {
		t.Fatal(err)
	}
	if values, err := after.Open(ctx, read(path)); values["LATE"] != "value" {
		t.Errorf("the new passphrase opens %v, %v", values, err)
	}
	for _, key := range []string{leaked.key, "first"} {
		if _, err := read(path).Open(servicekey.Hasher(key)); err == nil {
			t.Error("a former key opens the later value")
		}
	}
}
