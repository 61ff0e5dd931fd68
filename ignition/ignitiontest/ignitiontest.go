// Package ignitiontest runs Ignition's own validator in tests, and gives them the snippets of the manual.
package ignitiontest

import (
	"bytes"
	"fmt"
	"os/exec"
	"testing"

	"devctl/test/program"
)

// Validate returns the messages of ignition-validate about the config. It only warns about unknown fields, so any
// output is an error.
func Validate(t testing.TB, config []byte) error {
	t.Helper()
	cmd := exec.Command(program.Built(t, "ignition-validate"), "-")
	cmd.Stdin = bytes.NewReader(config)
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 {
		return fmt.Errorf("ignition-validate: %v\n%s", err, out)
	}
	return nil
}
