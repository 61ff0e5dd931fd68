package daemon

import (
	"io"
	"strings"
	"testing"
)

func TestUninstallNeedsTheName(t *testing.T) {
	t.Parallel()
	for answer, want := range map[string]bool{"prod\n": true, "yes\n": false, "\n": false, "": false} {
		if err := confirmUninstall("prod", strings.NewReader(answer), io.Discard); (err == nil) != want {
			t.Errorf("after the answer %q: %v", answer, err)
		}
	}
}
