// Package size sorts tests by how long they take.
package size

import "testing"

// Long leaves a test out of `make test`, which sets -short. The reason says what takes the time.
func Long(t *testing.T, reason string) {
	t.Helper()
	if testing.Short() {
		t.Skipf("%s: run `make test-all`", reason)
	}
}
