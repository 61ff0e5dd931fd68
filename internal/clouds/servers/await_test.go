package servers

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/test/program"
)

// slowSystemctl says that a unit is active from its sixth call on. With $UNPACKS, each call adds a layer to the store.
const slowSystemctl = `#!/bin/sh
echo >>"$0.calls"
[ -z "$UNPACKS" ] || head -c 8192 /dev/urandom >"$(mktemp -p "$UNPACKS")"
[ "$(wc -l <"$0.calls")" -gt 5 ]
`

func TestAwaitOnlyEndsWithoutProgress(t *testing.T) {
	t.Parallel()
	for _, unpacks := range []bool{true, false} {
		bin, store := t.TempDir(), t.TempDir()
		if err := program.Write(filepath.Join(bin, "systemctl"), slowSystemctl); err != nil {
			t.Fatal(err)
		}
		env := []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "UNPACKS="}
		if unpacks {
			env[1] += store
		}
		_, err := program.Output("env", append(env, "sh", "-euc", awaitScript, "await", "0", store, "etcd.service")...)
		if gaveUp := err != nil && strings.Contains(err.Error(), "etcd.service has not started"); gaveUp == unpacks {
			t.Errorf("while podman unpacks (%t), the wait ends with %v", unpacks, err)
		}
	}
}
