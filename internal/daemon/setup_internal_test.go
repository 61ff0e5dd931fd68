package daemon

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"devctl/internal/base/version"
)

func write(t *testing.T, path, text string) string {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestCompletePlatform(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		before string // "-": the file does not exist
		v2     bool
		want   string
	}{
		{"the platform wrote nothing", "-", false, "DEVCTL_INSTANCE_ID=cafe\nPODMAN_CGROUPS=disabled\n"},
		{"cgroup v2", "-", true, "DEVCTL_INSTANCE_ID=cafe\nPODMAN_CGROUPS=split\n"},
		{"instance ID of the platform", "DEVCTL_INSTANCE_ID=i-1\n", true, "DEVCTL_INSTANCE_ID=i-1\nPODMAN_CGROUPS=split\n"},
		{"last line without an end", "DEVCTL_INSTANCE_ID=i-1", true, "DEVCTL_INSTANCE_ID=i-1\nPODMAN_CGROUPS=split\n"},
		{"complete", "OTHER=1\nPODMAN_CGROUPS=x\nDEVCTL_INSTANCE_ID=i-1\n", true, "OTHER=1\nPODMAN_CGROUPS=x\nDEVCTL_INSTANCE_ID=i-1\n"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			file := filepath.Join(dir, "run", "platform.env")
			if tc.before != "-" {
				write(t, file, tc.before)
			}
			id := write(t, filepath.Join(dir, "machine-id"), "cafe\n")
			cgroups := filepath.Join(dir, "cgroup")
			if tc.v2 {
				write(t, filepath.Join(cgroups, "cgroup.controllers"), "cpu memory\n")
			}
			for range 2 { // the second time is the next boot
				if err := completePlatform(file, nil, id, cgroups); err != nil {
					t.Fatal(err)
				}
				got, err := os.ReadFile(file)
				if err != nil {
					t.Fatal(err)
				}
				if string(got) != tc.want {
					t.Errorf("got %q, want %q", got, tc.want)
				}
			}
		})
	}
}

func TestMainUsage(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		args         []string
		code         int
		stdout, tail string
	}{
		{nil, 2, "", usage},
		{[]string{"agent", "controller"}, 2, "", usage},
		{[]string{"join"}, 2, "", usage},
		{[]string{"yield", "now"}, 2, "", usage},
		{[]string{"mend"}, 0, "", ""},
		{[]string{"ended"}, 2, "", usage},
		{[]string{"agnet"}, 2, "", "devctld: unknown command \"agnet\"\n\n" + usage},
		{[]string{"version"}, 0, version.Version + "\n", ""},
	} {
		var stdout, stderr bytes.Buffer
		if code := Main(tc.args, &stdout, &stderr); code != tc.code || stdout.String() != tc.stdout || stderr.String() != tc.tail {
			t.Errorf("%v: code %d, stdout %q, stderr %q", tc.args, code, stdout.String(), stderr.String())
		}
	}
}
