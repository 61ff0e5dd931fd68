package compose

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/stacks"
)

const encryptedKey = "KEY 2026-01-01T00:00:00Z SALT AAAA\n"

// stackWith returns a stack with more lines in its spec, next to a laptop's .env and other files.
func stackWith(t *testing.T, lines string, files map[string]string) *stacks.Spec {
	dir := t.TempDir()
	files[".env"] = "MODE=development\nDEBUG=1\nKEY=laptop\n"
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	text := "config:\n  devctl:provider: local\n  devctl:services: [compose.yaml]\n  " + lines
	spec, err := stacks.Parse(filepath.Join(dir, "Pulumi.prod.yaml"), []byte(text), "prod")
	if err != nil {
		t.Fatal(err)
	}
	spec.SecretVariables = func() (map[string]string, error) { return map[string]string{"KEY": "$ecret"}, nil }
	return spec
}

func TestStackVariables(t *testing.T) {
	t.Parallel()
	const own, named = "devctl:envFile: .env.prod", "environment: {A: '${MODE} ${DEBUG:-0} ${KEY} ${DEVCTL_STACK:-none}'}"
	for name, tc := range map[string]struct {
		spec, service, secrets string
		want                   map[string]string
	}{
		"a local stack":   {"", named, "", map[string]string{"A": "development 1 shell prod"}},
		"own file":        {own, named, "", map[string]string{"A": "production 0 shell prod"}},
		"secret":          {own, named, encryptedKey, map[string]string{"A": "production 0 $ecret prod"}},
		"env_file":        {own, "env_file: .env", encryptedKey, map[string]string{"MODE": "production", "KEY": "$ecret"}},
		"only secrets":    {"devctl:envFile: none", "env_file: .env", encryptedKey, map[string]string{"KEY": "$ecret"}},
		"does not use it": {own, "user: web", encryptedKey, map[string]string{}},
	} {
		spec := stackWith(t, tc.spec, map[string]string{
			"compose.yaml": "services: {web: {image: web, " + tc.service + "}}",
			".env.prod":    "MODE=production", "Pulumi.prod.secrets": tc.secrets,
		})
		vault := &Vault{}
		services, err := Load(spec, []string{"KEY=shell"}, vault)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := map[string]string{}
		for variable, hidden := range services[0].Environment {
			got[variable] = vault.Values[strings.TrimSuffix(strings.TrimPrefix(hidden, "${secret:"), "}")]
		}
		if diff := cmp.Diff(tc.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}

func TestIncludeReadsNoLaptopFile(t *testing.T) {
	t.Parallel()
	for include, refused := range map[string]bool{"web.yaml": true, "{path: web.yaml, env_file: /dev/null}": false} {
		services, err := Load(stackWith(t, "devctl:envFile: .env.prod", map[string]string{
			"compose.yaml": "include: [" + include + "]", "web.yaml": "services: {web: {image: 'web:${MODE:-none}'}}",
		}), nil, &Vault{})
		if refused != (err != nil) || err == nil && services[0].Source.From != "web:none" {
			t.Errorf("%s: %v, %+v", include, err, services)
		}
	}
}

// TestSecretsWithoutKey checks that a deployment never uses a default instead, and that a preview sees new values.
func TestSecretsWithoutKey(t *testing.T) {
	t.Parallel()
	preview := func(secrets string) string {
		spec := stackWith(t, "", map[string]string{
			"compose.yaml": "services: {web: {image: web, environment: {A: '${KEY:-none}'}}}", "Pulumi.prod.secrets": secrets,
		})
		spec.SecretVariables = func() (map[string]string, error) { return nil, errors.New("no key") }
		if _, err := Load(spec, nil, &Vault{}); err == nil || !strings.Contains(err.Error(), "cannot be decrypted: no key") {
			t.Errorf("for a deployment: %v", err)
		}
		services, err := Load(spec, nil, &Vault{Offline: true})
		if err != nil {
			t.Fatal(err)
		}
		return services[0].Environment["A"]
	}
	before := preview(encryptedKey)
	if before != preview(encryptedKey) || before == preview(strings.Replace(encryptedKey, "SALT", "NEW", 1)) {
		t.Error("the variable must change with its line, and only then")
	}
}
