package statuscmd_test

import (
	"os"
	"path/filepath"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/cmdutil"
)

func TestMetricsConfig(t *testing.T) {
	t.Parallel()
	w, dir := clitest.NewWorld(t), t.TempDir()
	viewer, admin, folder := filepath.Join(dir, "viewer.json"), filepath.Join(dir, "admin.json"), filepath.Join(dir, "scrape")
	w.Run("access", "grant", "viewer", "--file", viewer).Want(t, 0)
	w.Run("access", "grant", "admin", "--role", "admin", "--file", admin).Want(t, 0)
	w.Run("metrics", "config", folder).Want(t, cmdutil.ExitUsage, "a viewer's file")
	w.Run("--access", admin, "metrics", "config", folder).Want(t, cmdutil.ExitUsage, "a viewer's file")
	for range 2 {
		w.Run("--access", viewer, "metrics", "config", folder).Want(t, 0, "prometheus --config.file")
	}
	if info, err := os.Stat(filepath.Join(folder, "client.key")); err != nil || info.Mode() != 0o600 {
		t.Errorf("the key is %v, %v", info, err)
	}
	if err := os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte("global: {}\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.Run("--access", viewer, "metrics", "config", dir).Want(t, 1, "prometheus.yml that is not from devctl")
}
