package compose

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/api/secrettext"
	"devctl/internal/base/redact"
	"devctl/stacks"
)

// withSecret returns a stack with a Compose file, more files, and the secret variable KEY.
func withSecret(t *testing.T, value string, files map[string]string) *stacks.Spec {
	files["Pulumi.prod.secrets"] = encryptedKey
	files["Dockerfile"] = "FROM scratch\n"
	spec := stackWith(t, "devctl:envFile: .env.prod", files)
	spec.SecretVariables = func() (map[string]string, error) { return map[string]string{"KEY": value}, nil }
	return spec
}

// fileWith returns a Compose file whose service web has a value at the path of a key.
func fileWith(t *testing.T, path string, value any) string {
	keys := strings.Split(strings.Replace(path, "services.*", "services.web", 1), ".")
	for _, key := range slices.Backward(keys) {
		switch key {
		case "[]":
			value = []any{value}
		case "*":
			value = map[string]any{"name": value}
		default:
			value = map[string]any{key: value}
		}
	}

	file := value.(map[string]any)
	web := map[string]any{"image": "web", "expose": []int{80}}
	services, _ := file["services"].(map[string]any)
	if own, isMapping := services["web"].(map[string]any); isMapping {
		maps.Copy(web, own)
	}
	file["services"] = map[string]any{"web": web}

	text, err := json.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// TestSecretInEachKey puts a secret variable into each key that Compose or devctl knows, in each form that a key may take.
// No message may have it, and a service must list it if the deployment has it.
func TestSecretInEachKey(t *testing.T) {
	t.Parallel()
	const secret = "marked7secret"
	var paths []string
	for path := range rules {
		paths = append(paths, string(path))
	}
	for key := range examples {
		paths = append(paths, "services.*."+extensionKey+"."+key)
	}

	spec := withSecret(t, secret, map[string]string{"compose.yaml": ""})
	var exposed []string
	for _, path := range paths {
		for _, value := range []any{"${KEY}", "/${KEY}", []string{"${KEY}"}, []string{"CMD", "a", "${KEY}"}, []string{"${KEY}:10.0.0.1"}} {
			write(t, spec.ComposeFiles()[0], fileWith(t, path, value))
			all := readProjects(spec, nil, &Vault{Key: []byte("key"), StackUnknown: true})

			if said := fmt.Sprint(all.err, all.notes, all.warnings); strings.Contains(said, secret) {
				t.Errorf("%s: %v: %s", path, value, said)
			}
			for _, s := range all.services {
				listed := redact.Of(s.SecretTexts...)
				s.SecretTexts = nil
				text, _ := json.Marshal([]any{s.Service, s.Source.From})
				if strings.Contains(listed.Text(string(text)), secret) {
					t.Errorf("%s: %v: the service does not list its secret: %s", path, value, text)
				}
				if strings.Contains(string(text), secret) {
					exposed = append(exposed, strings.TrimPrefix(path, "services.*."))
				}
			}
		}
	}

	for _, key := range []string{"command", "entrypoint", "healthcheck.test", "labels.*", "user", "hostname", "x-devctl.postgres"} {
		if !slices.Contains(exposed, key) {
			t.Errorf("the test has not put a valid value into %s", key)
		}
	}
}

func write(t *testing.T, file, text string) {
	t.Helper()
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestWhatIsSecret(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		service, secret, stackFile string
		shell                      []string
		want                       []string
		warning                    string
	}{
		"a command":                {service: "command: [app, '--token=${KEY}']", secret: "hunter", want: []string{"hunter"}},
		"split at its spaces":      {service: "command: 'app ${KEY}'", secret: "correct horse", want: []string{"correct", "horse"}},
		"through the stack's file": {service: "command: [app, '${URL}']", secret: "hunter2", stackFile: "URL=https://a/${KEY}", want: []string{"hunter2"}},
		"only in the environment":  {service: "command: [app], environment: [KEY]", secret: "hunter2"},
		"also in the file":         {service: "command: [app, '${KEY}'], x-devctl: {postgres: shop}", secret: "shop"},
		"a plain variable":         {service: "command: [app, '${URL}']", stackFile: "URL=https://a.example.com/b"},
		"a password in the shell":  {service: "command: [app, '${TOKEN}']", shell: []string{"TOKEN=sk_live_123"}, want: []string{"sk_live_123"}},
		"a setting in the shell":   {service: "command: [app, '${MODE}']", shell: []string{"MODE=production"}},
		"a hostname in the shell":  {service: "expose: [80], x-devctl: {host: '${HOST}'}", shell: []string{"HOST=shop.example.com"}},
		"a secret hostname": {
			service: "expose: [80], x-devctl: {host: '${KEY}'}", secret: "shop.example.com", want: []string{"shop.example.com"},
			warning: "services.web: has the secret variable KEY in a hostname",
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := withSecret(t, tc.secret, map[string]string{
				"compose.yaml": "services: {web: {image: web, " + tc.service + "}}", ".env.prod": tc.stackFile,
			})

			all := readProjects(spec, tc.shell, &Vault{})
			if all.err != nil {
				t.Fatal(all.err)
			}

			if diff := cmp.Diff(tc.want, secrettext.Of(all.services[0].Service)); diff != "" {
				t.Errorf("secret texts (-want +got):\n%s", diff)
			}
			wantWarning(t, all.warnings, tc.warning)
		})
	}
}

func TestSecretsOfTheEnvironmentAreListed(t *testing.T) {
	t.Parallel()
	spec := withSecret(t, "hunter2", map[string]string{
		"compose.yaml": "services: {web: {image: web, env_file: .env, environment: {DB: '${KEY}', MAIL_PASSWORD: '${MAIL}'}}}",
		".env.prod":    "MODE=production\nRELEASE=2026-01-05\nDSN=user=shop,password=${KEY}",
	})
	vault := &Vault{}
	services, err := Load(spec, []string{"MAIL=short"}, vault)
	if err != nil {
		t.Fatal(err)
	}

	var listed []string
	for name, placeholder := range services[0].Environment {
		if slices.Contains(services[0].SecretTexts, placeholder) {
			listed = append(listed, name)
		}
	}
	slices.Sort(listed)
	if diff := cmp.Diff([]string{"DB", "DSN", "KEY", "MAIL_PASSWORD"}, listed); diff != "" {
		t.Errorf("secret variables (-want +got):\n%s", diff)
	}
}

func TestRollbackKeepsSecrets(t *testing.T) {
	t.Parallel()
	vault := &Vault{}
	release := func(version, secret string) []api.Service {
		spec := withSecret(t, secret, map[string]string{".env.prod": "MODE=" + version, "compose.yaml": `
services:
  web:
    image: web
    command: [app, '--token=${KEY}']
    environment: {DB: '${KEY}', MODE: '${MODE}'}
    secrets: [key]
secrets: {key: {environment: KEY}}`})
		services, err := Load(spec, nil, vault)
		if err != nil {
			t.Fatal(err)
		}
		return []api.Service{services[0].Service}
	}

	web := secrettext.KeepPresent(release("old", "leaked"), release("new", "rotated"))[0]

	got := []string{
		vault.reveal(web.Environment["MODE"]), vault.reveal(web.Environment["DB"]), vault.reveal(web.Files[0].Content), web.Command[1],
	}
	if diff := cmp.Diff([]string{"old", "rotated", "rotated", "--token=rotated"}, got); diff != "" {
		t.Errorf("after the rollback (-want +got):\n%s", diff)
	}
	if !slices.Contains(web.SecretTexts, "rotated") || !slices.Contains(web.SecretTexts, web.Environment["DB"]) {
		t.Errorf("the secret texts are %q, want those of the present release too", web.SecretTexts)
	}
}

// wantWarning checks that there is one warning with a text, or none if the text is empty.
func wantWarning(t *testing.T, warnings []stacks.Problem, text string) {
	t.Helper()
	if len(warnings) != min(1, len(text)) || !strings.Contains(fmt.Sprint(warnings), text) {
		t.Errorf("warnings: %v, want %q", warnings, text)
	}
}

func TestShellReplacesAValueOfTheStack(t *testing.T) {
	t.Parallel()
	const fromFile = "API_URL comes from your shell, not from .env.prod: if that is a mistake, run `unset API_URL`"
	for name, tc := range map[string]struct{ service, shell, warning string }{
		"a variable":                {"environment: {A: '${API_URL}'}", "API_URL=http://localhost", "compose.yaml:1:47: " + fromFile},
		"only its name":             {"environment: [API_URL]", "API_URL=http://localhost", fromFile},
		"a key without a value":     {"environment: {API_URL: }", "API_URL=http://localhost", fromFile},
		"in an env_file":            {"env_file: app.env", "API_URL=http://localhost", fromFile},
		"the same value":            {"environment: [API_URL]", "API_URL=https://api.example.com", ""},
		"a key with its own value":  {"environment: {API_URL: a}", "API_URL=http://localhost", ""},
		"the file as an env_file":   {"env_file: .env", "API_URL=http://localhost", ""},
		"a secret comes first":      {"environment: [KEY]", "KEY=laptop", ""},
		"the file does not have it": {"environment: [TAG]", "TAG=1", ""},
		"a database": {
			"environment: {DB: '${DATABASE_URL}'}, x-devctl: {postgres: shop}", "DATABASE_URL=postgres://production",
			"DATABASE_URL comes from your shell, not from the stack's database shop",
		},
		"a database in an env_file": {"env_file: app.env, x-devctl: {postgres: shop}", "PGHOST=production", "PGHOST comes from your shell"},
		"a Redis server": {
			"environment: {QUEUE: '${REDIS_URL}'}, x-devctl: {redis: jobs}", "REDIS_URL=redis://production",
			"REDIS_URL comes from your shell, not from the stack's Redis server jobs",
		},
		"a database that it does not name": {"x-devctl: {postgres: shop}", "DATABASE_URL=postgres://production", ""},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := withSecret(t, "hunter2", map[string]string{
				"compose.yaml": "services: {web: {image: web, " + tc.service + "}}",
				".env.prod":    "API_URL=https://api.example.com",
				"app.env":      "A=${API_URL}\nB=${PGHOST}",
			})

			all := readProjects(spec, []string{tc.shell}, &Vault{})
			if all.err != nil {
				t.Fatal(all.err)
			}
			wantWarning(t, all.warnings, tc.warning)
		})
	}
}
