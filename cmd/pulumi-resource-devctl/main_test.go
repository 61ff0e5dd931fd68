package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"devctl/test/program"
	"devctl/test/size"
)

// TestPlugin makes the real pulumi start the plugin, like `pulumi preview`, and print its schema.
func TestPlugin(t *testing.T) {
	size.Long(t, "it links the plugin")
	t.Parallel()
	bin, err := filepath.Abs("../../bin")
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	for _, name := range []string{"devctld", "etcd", "etcdctl"} { // the sources of images must be next to the plugin
		if err := os.Symlink(filepath.Join(bin, name), filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	plugin := filepath.Join(dir, "pulumi-resource-devctl")
	program.Build(t, plugin, "../pulumi-resource-devctl")
	cmd := exec.CommandContext(t.Context(), filepath.Join(bin, "pulumi"), "package", "get-schema", plugin)
	cmd.Env = append(os.Environ(), "PULUMI_HOME="+t.TempDir(), "PULUMI_SKIP_UPDATE_CHECK=true", "PULUMI_BACKEND_URL=file://"+t.TempDir())
	cmd.Dir = dir // this repository's Pulumi.yaml names a folder that only exists after `make plugin`
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%v\n%s", err, stderr.String())
	}
	var schema struct {
		Name      string
		Resources map[string]any
	}
	if err := json.Unmarshal(out, &schema); err != nil {
		t.Fatal(err)
	}
	for _, token := range []string{"devctl:pki:Authority", "devctl:pki:Password", "devctl:aws:Bundle", "devctl:digitalocean:Bundle"} {
		if _, found := schema.Resources[token]; !found {
			t.Errorf("the plugin has no %s", token)
		}
	}
	if _, found := schema.Resources["devctl:local:Network"]; found || schema.Name != "devctl" {
		t.Errorf("plugin %q has what needs devctl itself", schema.Name)
	}
}
