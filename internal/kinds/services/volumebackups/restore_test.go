package volumebackups

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"devctl/api"
)

func TestUsable(t *testing.T) {
	t.Parallel()
	plain, linking, vacant := t.TempDir(), t.TempDir(), t.TempDir()
	link := filepath.Join(linking, api.VolumeFile)
	if err := errors.Join(os.WriteFile(filepath.Join(plain, api.VolumeFile), []byte("x"), 0o600),
		os.WriteFile(filepath.Join(linking, "other"), []byte("x"), 0o600), os.Symlink(plain, link)); err != nil {
		t.Fatal(err)
	}
	const file = "conf" + api.FileVolumeMark
	for c, want := range map[[2]string]bool{
		{"data", plain}: true, {"data", linking}: true, {"data", vacant}: false, {"data", link}: false, {file, plain}: true, {file, linking}: false,
	} {
		if got := usable(c[0], c[1]); got != want {
			t.Errorf("%v: %v", c, got)
		}
	}
}
