package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
)

func TestRender(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	r := w.Run("render", "ignition", "--role", "main").Want(t, 0)
	var config struct {
		Ignition struct{ Version string }
	}
	if err := json.Unmarshal([]byte(r.Out), &config); err != nil || config.Ignition.Version == "" {
		t.Errorf("no Ignition config (%v):\n%s", err, r.Out)
	}
	machine := w.Run("render", "ignition", "--node", "main-1").Want(t, 0)
	if both := w.Run("render", "ignition", "--role", "main", "--node", "main-1").Want(t, 0); both.Out != machine.Out {
		t.Error("the node's own role makes a difference")
	}
	if err := json.Unmarshal([]byte(machine.Out), &config); err != nil {
		t.Errorf("no Ignition config: %v", err)
	}
	butane := w.Run("render", "butane", "--node", "main-1").Want(t, 0)
	for _, want := range []string{"==> main.bu <==", "==> main-secrets.bu <==", "<secret ca.key>", "<secret bootstrap-main.key>"} {
		if !strings.Contains(butane.Out, want) {
			t.Errorf("the Butane configs lack %q", want)
		}
	}
	units := w.Run("render", "units", "--role", "data").Want(t, 0)
	for _, want := range []string{"==> data-1/devctl-agent.service <==", "==> data-3/redis-", "redis.conf <=="} {
		if !strings.Contains(units.Out, want) {
			t.Errorf("the units lack %q", want)
		}
	}
	if strings.Contains(units.Out, "main-1/") {
		t.Error("units of other roles are rendered too")
	}
	if again := w.Run("render", "units", "--role", "data"); again.Out != units.Out {
		t.Error("rendering twice gives different bytes")
	}
}

func TestRenderIntoAFolder(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	dir := filepath.Join(t.TempDir(), "rendered")
	r := w.Run("render", "units", "--node", "worker-1", "--to", dir).Want(t, 0, "files written to "+dir)
	if r.Out != "" {
		t.Errorf("stdout %q", r.Out)
	}
	for _, name := range []string{"worker-1/devctl-agent.service", "worker-1/haproxy.service", "worker-1/etc/devctl/services/haproxy.service/haproxy.cfg"} {
		if data, err := os.ReadFile(filepath.Join(dir, name)); err != nil || len(data) == 0 {
			t.Errorf("%s: %d bytes, %v", name, len(data), err)
		}
	}
}

// TestRenderOnClouds checks that a node's config on clouds contains the location of its secrets, but not their values.
func TestRenderOnClouds(t *testing.T) {
	t.Parallel()
	for stack, source := range map[string]string{"aws": "s3://secrets-of-main", "digitalocean": "https://secrets-of-main"} {
		w := newWorld(t)
		spec, err := os.ReadFile("../../stacks/Pulumi." + stack + ".yaml")
		if err != nil {
			t.Fatal(err)
		}
		w.Write("stacks/Pulumi."+stack+".yaml", string(spec))
		machine := w.Run("-s", stack, "render", "ignition", "--node", "main-1").Want(t, 0)
		for _, want := range []string{source, "DEVCTL_NODE%3Dmain-1", "/usr/local/bin/devctld"} {
			if !strings.Contains(machine.Out, want) {
				t.Errorf("%s: the config of main-1 lacks %q:\n%s", stack, want, machine.Out)
			}
		}
		if strings.Contains(machine.Out, "<secret") {
			t.Errorf("%s: the config of main-1 has secret files in it", stack)
		}
		if worker := w.Run("-s", stack, "render", "units", "--role", "worker").Want(t, 0); !strings.Contains(worker.Out, "==> worker/haproxy.service <==") {
			t.Errorf("%s: the workers have no load balancer:\n%s", stack, worker.Out)
		}
		units := w.Run("-s", stack, "render", "units", "--node", "data-1").Want(t, 0)
		for _, want := range []string{"==> data-1/devctl-image-redis.service <==", "ExecStart=/usr/local/bin/devctld agent"} {
			if !strings.Contains(units.Out, want) {
				t.Errorf("%s: the units of data-1 lack %q", stack, want)
			}
		}
	}
}

func TestRenderServices(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	r := w.Run("render", "units", "--node", "worker-1").Want(t, 0)
	for _, part := range []string{"app-store-1.service", "store:1", "services-proxy.service", "bind :8080"} {
		if !strings.Contains(r.Out, part) {
			t.Errorf("%q is missing:\n%s", part, r.Out)
		}
	}
	if strings.Contains(r.Out, "geheim") {
		t.Error("a secret is printed")
	}
}
