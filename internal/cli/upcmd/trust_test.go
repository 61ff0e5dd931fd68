package upcmd_test

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/ops/host"
)

func TestTrust(t *testing.T) {
	t.Setenv("PATH", "") // without certutil
	w := clitest.NewWorld(t)
	w.Session.Trust = host.Trust{Root: t.TempDir(), Home: t.TempDir()}
	file := filepath.Join(w.Session.Trust.Root, "etc", "hosts")
	if err := os.CopyFS(filepath.Dir(file), fstest.MapFS{"hosts": {Data: []byte("127.0.0.1 localhost\n")}}); err != nil {
		t.Fatal(err)
	}
	has := func(want string) {
		t.Helper()
		if got, _ := os.ReadFile(file); string(got) != "127.0.0.1 localhost\n"+want {
			t.Errorf("the hosts file has %q, want %q at its end", got, want)
		}
	}
	w.Cluster.Statuses = []api.Status{{}}
	w.Run("trust").Want(t, 1, "no service of stack \"local\" has a host")
	w.Cluster.Statuses[0].Services = []api.ServiceStatus{{Name: "web", URLs: []string{"https://a.test", "https://*.a.test", "https://a.test/api", "https://b.test\n1.2.3.4 c.test"}}}
	w.Run("trust").Want(t, 1, "install libnss3-tools", "/etc/hosts cannot have *.a.test")
	has("198.18.0.10 a.test # devctl trust: local\n")
	w.Environ["WSL_DISTRO_NAME"] = "Debian"
	w.Run("trust").Want(t, 0, "certutil.exe -user -addstore Root", "and not these: a.test")
	w.Run("destroy", "--yes", "--no-backup").Want(t, 0, "devctl trust --undo")
	w.Run("trust", "--undo").Want(t, 0)
	has("")
}
