package stacks

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

func TestProtectionsNeedNoKey(t *testing.T) {
	t.Parallel()
	const window = "on [sun] 03:00-05:00 true"
	for name, tc := range map[string]struct{ provider, more, fullEveryDays, window string }{
		"local":                 {provider: ProviderLocal, fullEveryDays: "7"},
		"own full copies":       {provider: ProviderLocal, more: "  devctl:volumeBackups: {fullEveryDays: 3}\n", fullEveryDays: "3"},
		"a cloud without disks": {provider: ProviderAWS},
		"servers":               {provider: ProviderServers, fullEveryDays: "7", window: window},
		"an empty window":       {provider: ProviderServers, more: "  devctl:updates: {}\n", fullEveryDays: "7", window: window},
		"no downtime": {
			provider: ProviderServers, more: "  devctl:updates: {downtime: false}\n",
			fullEveryDays: "7", window: "on [sun] 03:00-05:00",
		},
	} {
		example, err := os.ReadFile(fileName(tc.provider))
		if err != nil {
			t.Fatal(err)
		}
		spec, err := Parse(fileName("prod"), append(example, tc.more...), "prod")
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}

		got := DeployedValues(spec.wanted())
		if days := got["volumeBackups.fullEveryDays"]; days != tc.fullEveryDays || (got["volumeBackups"] == turnedOn) != (days != "") {
			t.Errorf("%s: the backups of volumes are %q, with full copies after %q days", name, got["volumeBackups"], days)
		}
		updates := fmt.Sprintln(got["updates"], got["updates.days"], got["updates.hours"], got["updates.downtime"])
		if strings.TrimSpace(updates) != tc.window {
			t.Errorf("%s: the window is %q, want %q", name, updates, tc.window)
		}
	}
}
