package released

import (
	"context"
	"testing"

	"devctl/internal/base/secretfile"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/variablekeys"
)

// TestSecretVariables opens the file of 0.3.0, the first release that has one.
func TestSecretVariables(t *testing.T) {
	t.Parallel()
	dir := Unpack(t, "testdata/c657627f")
	file, err := secretfile.Read(dir + "/Pulumi.released.secrets")
	check(t, err)
	keys := variablekeys.Keys{
		Owner:   "devctl/" + stack,
		Ciphers: []driver.Cipher{engine.Passphrase{Options: engine.Options{Home: dir + "/home"}}},
		Stack:   func(context.Context) (string, error) { return "", nil },
	}
	values, err := keys.Open(t.Context(), file)
	if err != nil || values["STRIPE_KEY"] != "value-of-a-variable" {
		t.Errorf("got %q, %v", values, err)
	}
}
