package units_test

import (
	"crypto/sha256"
	"fmt"
	"testing"
)

// TestUpgradeKeepsUnits compares units with the hashes of their golden files in the last release. With another text,
// an upgrade restarts them in place, and a service with one instance fails requests. Units with a health check do change.
func TestUpgradeKeepsUnits(t *testing.T) {
	t.Parallel()
	all := rendered()
	for name, want := range map[string]string{
		"services/app-api-1.service":   "3dab9d629f8ba380",
		"services/app-clock-1.service": "3544defe9e9126cb",
		"services/app-shop-1.service":  "37c4fb1bec98b7ce",
	} {
		if got := fmt.Sprintf("%.8x", sha256.Sum256([]byte(all[name].Text))); got != want {
			t.Errorf("%s has the hash %s, but the release has %s: put the change into a drop-in of new machines", name, got, want)
		}
	}
}
