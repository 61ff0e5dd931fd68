package stacks

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
)

func TestWrongApps(t *testing.T) {
	t.Parallel()
	for keys, want := range map[string]string{
		"devctl:apps: [wiki, wiki]":                                "must neither be nor start like the app wiki",
		"devctl:apps: [wiki-old, wiki]":                            "must neither be nor start like the app wiki-old",
		"devctl:apps: [Wiki]":                                      "lower-case letters",
		"devctl:apps: [wiki], devctl:services: [wiki=wiki/c.yaml]": "must not also be a project",
		`devctl:apps: [wiki], devctl:appPorts: ["70000"]`:          "a list of ports",
		`devctl:appPorts: ["22"]`:                                  "only works with devctl:apps",
		"devctl:updates: {}":                                       "it is for servers only",
	} {
		if _, err := Parse("spec.yaml", []byte("config: {devctl:provider: local, "+keys+"}"), "dev"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", keys, err, want)
		}
	}
}

// TestAppGetsTheSpec sends the owner's spec to an app, as a deployment does.
func TestAppGetsTheSpec(t *testing.T) {
	t.Parallel()
	const text = `config:
  devctl:provider: servers # a private note
  devctl:domain: &domain example.com
  devctl:servers: {main-1: {ssh: root@192.0.2.1}}
  devctl:services: [../compose.yaml]
  devctl:releases: {order: start-first}
  devctl:apps: [wiki]
  devctl:appPorts: ["2222", "514-515/udp"]
  devctl:appHosts: [*domain]
`
	owner, err := Parse("Pulumi.prod.yaml", []byte(text), "prod")
	if err != nil {
		t.Fatal(err)
	}
	owner.Publish(nil)
	if !slices.Equal(owner.Published, []int{2222}) || !slices.Equal(owner.PublishedUDP, []int{514, 515}) {
		t.Errorf("the firewall opens %v and %v", owner.Published, owner.PublishedUDP)
	}
	d, dir := owner.Deployment(api.ServiceImages{}, nil), t.TempDir()
	for _, file := range []string{"compose.yaml", "compose.prod.yaml", "compose.override.yaml"} {
		if err := os.WriteFile(filepath.Join(dir, file), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(filepath.Join(dir, AppFile), []byte("app: wiki\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	folder, err := FindAppFolder(filepath.Join(dir, "src"))
	if err != nil || folder.Name != "wiki" {
		t.Fatalf("got %+v: %v", folder, err)
	}
	spec, err := folder.Spec(folder.Name, d)
	if err != nil {
		t.Fatal(err)
	}
	want := []string{filepath.Join(dir, "compose.yaml"), filepath.Join(dir, "compose.prod.yaml")}
	if !slices.Equal(spec.ComposeFiles(), want) || spec.EnvFile != ".env.prod" || spec.SecretsFile() != filepath.Join(dir, "devctl.prod.secrets") {
		t.Errorf("the app reads %v, %s and %s", spec.ComposeFiles(), spec.EnvFile, spec.SecretsFile())
	}
	if spec.Domain != "example.com" || !spec.Releases.StartsFirst() || spec.Deploys("web") || strings.Contains(d.Apps.Spec, "private") {
		t.Errorf("the app gets:\n%s", d.Apps.Spec)
	}
}
