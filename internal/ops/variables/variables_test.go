package variables

import (
	"context"
	"maps"
	"path/filepath"
	"strings"
	"testing"
	"time"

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
	if _, err := swapped.Open(hashWith("its own")); err == nil {
		t.Error("a value opens under another name")
	}
}
