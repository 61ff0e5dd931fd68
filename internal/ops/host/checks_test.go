package host

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/clouds/localcloud"
	"devctl/stacks"
)

func TestVerdicts(t *testing.T) {
	t.Parallel()
	type kernel = localcloud.Kernel
	open := t.TempDir()
	if err := errors.Join(os.WriteFile(filepath.Join(open, "passphrase"), nil, 0o600), os.Chmod(filepath.Join(open, "passphrase"), 0o644)); err != nil {
		t.Fatal(err)
	}
	for name, tc := range map[string]struct {
		got           Finding
		verdict, says string
	}{
		"memory for all nodes":    {checkMemory(kernel{Meminfo: "MemAvailable: 2097152 kB\n"}, 8), VerdictOK, "2.0 GiB available"},
		"too many nodes":          {checkMemory(kernel{Meminfo: "MemAvailable: 2097152 kB\n"}, 13), VerdictWarn, "13 nodes"},
		"a small virtual machine": {checkMemory(kernel{Memory: gib}, 8), VerdictWarn, "1.0 GiB in all on Docker's"},
		"a full disk":             {judgeDisk("/", gib), VerdictFail, "1.0 GiB free"},
		"a small disk":            {judgeDisk("/", 7*gib), VerdictWarn, "building images"},
		"a large disk":            {judgeDisk("/", 8*gib), VerdictOK, "8.0 GiB free"},
		"cgroups 2":               {checkCgroups(kernel{Cgroups: "2"}), VerdictOK, "version 2"},
		"no cgroups":              {checkCgroups(kernel{}), VerdictFail, "no cgroups"},
		"all capabilities":        {checkCapabilities(kernel{Status: "CapBnd:\t000001ffffffffff\n"}), VerdictOK, "all they need"},
		"Docker's capabilities":   {checkCapabilities(kernel{Status: "CapBnd:\t00000000a80425fb\n"}), VerdictWarn, "CAP_SYS_ADMIN"},
		"a new data folder":       {CheckHome(filepath.Join(open, "new", "devctl")), VerdictOK, "created by the first"},
		"a file instead":          {CheckHome(filepath.Join(open, "passphrase")), VerdictFail, "is not a folder"},
		"a readable passphrase":   {CheckHome(open), VerdictFail, "mode 0644"},
		"programs are not built":  {checkBinaries(open, &stacks.Spec{Provider: stacks.ProviderAWS}), VerdictFail, "pulumi"},
	} {
		if tc.got.Verdict != tc.verdict || !strings.Contains(tc.got.Detail, tc.says) {
			t.Errorf("%s: got %+v, want %s with %q", name, tc.got, tc.verdict, tc.says)
		}
	}
}
