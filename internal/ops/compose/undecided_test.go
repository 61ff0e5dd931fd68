package compose

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/base/child"
	"devctl/stacks"
	"devctl/test/program"
)

// productionWith is production with another .env, and with files in the folder api.
func productionWith(t *testing.T, service string, files map[string]string) (spec *stacks.Spec, dir string) {
	spec = production(t, service, map[string]string{"Dockerfile": "FROM scratch", ".env.prod": ""})
	dir = filepath.Dir(spec.ComposeFiles()[0])
	if err := os.Mkdir(filepath.Join(dir, "api"), 0o755); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return spec, dir
}

func removeFile(t *testing.T, path ...string) {
	t.Helper()
	if err := os.Remove(filepath.Join(path...)); err != nil {
		t.Fatal(err)
	}
}

func environmentOf(t *testing.T, spec *stacks.Spec, shell ...string) map[string]string {
	t.Helper()
	vault := &Vault{}
	services, err := Load(spec, shell, vault)
	if err != nil {
		t.Fatal(err)
	}
	values := map[string]string{}
	for name, value := range services[0].Environment {
		values[name] = vault.reveal(value)
	}
	return values
}

func TestEachUseOfEnvMustBeDecided(t *testing.T) {
	t.Parallel()
	for _, service := range []string{
		"env_file: .env",
		"env_file: [{path: .env, required: false}]",
		"env_file: [defaults.env, .env]",
		"env_file: uses.env",
		"environment: [TOKEN]",
		"environment: {TOKEN: }",
		"environment: {A: '${TOKEN}'}",
		"environment: {A: '${TOKEN:-}'}",
		"environment: {A: '${TOKEN-}'}",
		"environment: {A: '${TOKEN:-${DEVCTL_STACK}}'}",
		"environment: {A: '${TOKEN:+on}'}",
		"command: 'run ${TOKEN:-}'",
		"build: {context: ., args: [TOKEN]}",
		"build: {context: ., args: {A: '${TOKEN:-}'}}",
	} {
		t.Run(service, func(t *testing.T) {
			t.Parallel()
			for own, decided := range map[string]bool{"": false, "TOKEN=": false, "# TOKEN=": false, "TOKEN": true, "TOKEN=own": true} {
				spec, _ := productionWith(t, service, map[string]string{
					".env": "TOKEN=laptop\nEMPTY=\n", ".env.prod": own, "defaults.env": "TOKEN=dev", "uses.env": "A=${TOKEN}",
				})
				for _, shell := range [][]string{nil, {"TOKEN=laptop"}} {
					if !decided {
						_, err := Load(spec, shell, &Vault{})
						wantRefusal(t, err, "the secret TOKEN is in .env, but not set for stack prod: run `devctl -s prod secrets set TOKEN`")
					} else if got := environmentOf(t, spec, shell...); strings.Contains(fmt.Sprint(got), "laptop") {
						t.Errorf("with %q, the service gets %v", own, got)
					}
				}
			}
		})
	}
}

func TestVariablesThatNeedNoDecision(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct{ service, env string }{
		"no service uses it":     {"user: web", "TOKEN=a"},
		"it is empty":            {"env_file: .env", "TOKEN="},
		"it is for Compose":      {"env_file: .env", "COMPOSE_PROJECT_NAME=shop"},
		"the service sets it":    {"env_file: .env, environment: {MODE: live}", "MODE=test"},
		"a later file sets it":   {"env_file: [.env, later.env]", "MODE=test"},
		"its database sets it":   {"env_file: .env, x-devctl: {postgres: shop}", "DATABASE_URL=postgres://localhost"},
		"its service is off":     {"user: web}, tool: {image: tool, profiles: [dev], env_file: .env, command: '${MODE:-}'", "MODE=test"},
		"the stack has a secret": {"env_file: .env, environment: {A: '${KEY:-}'}", "KEY=laptop"},
	} {
		spec, _ := productionWith(t, tc.service, map[string]string{".env": tc.env, "later.env": "MODE=live", "Pulumi.prod.secrets": encryptedKey})
		if all := readProjects(spec, nil, &Vault{}); len(all.readers[0].vars.Needs) > 0 {
			t.Errorf("%s: %v", name, all.err)
		}
	}
}

func TestOneRefusalNamesAllVariables(t *testing.T) {
	t.Parallel()
	env := "PORT=8080\nSECRET_KEY=a\nSESSION_SECRET=b\nJWT_SECRET=c\n"
	want := []string{"PORT=VALUE", "FIRST=VALUE", "SECOND=VALUE"}
	for i := range 99 {
		env += fmt.Sprintf("SETTING_%d=x\n", i)
		want = append(want, fmt.Sprintf("SETTING_%d", i))
	}
	for _, name := range []string{"SECRET_KEY", "SESSION_SECRET", "JWT_SECRET", "DB_PASSWORD"} {
		want = append(want, "`devctl -s prod secrets set "+name+"`")
	}
	const service = "env_file: .env, ports: ['${PORT}:80'], command: '${FIRST:?} ${SECOND:?} ${DB_PASSWORD:-root}', " +
		"environment: {SESSION_SECRET: '${SESSION_SECRET:-}', JWT_SECRET: }"
	spec, _ := productionWith(t, service, map[string]string{".env": env})

	_, err := Load(spec, nil, &Vault{})

	for _, text := range append(want, "add a line with only its name to .env.prod") {
		if !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("%q is missing in:\n%v", text, err)
		}
	}
	if _, err := Load(spec, nil, &Vault{HowToSet: func(string) string { return "ask" }}); strings.Contains(err.Error(), "secrets set") {
		t.Errorf("an operator cannot do this:\n%v", err)
	}
}

func TestCIGetsWhatTheLaptopGets(t *testing.T) {
	t.Parallel()
	spec, dir := productionWith(t, "env_file: .env, environment: {A: '${DEBUG}'}", map[string]string{
		".env.prod": "MODE=live\nDEBUG\n", "Pulumi.prod.secrets": encryptedKey,
	})
	want := map[string]string{"A": "", "MODE": "live", "KEY": "$ecret"}
	if diff := cmp.Diff(want, environmentOf(t, spec)); diff != "" {
		t.Errorf("on the laptop (-want +got):\n%s", diff)
	}
	removeFile(t, dir, ".env")
	if diff := cmp.Diff(want, environmentOf(t, spec)); diff != "" {
		t.Errorf("in CI (-want +got):\n%s", diff)
	}

	removeFile(t, dir, ".env.prod")
	_, err := Load(spec, []string{"DEBUG=0"}, &Vault{})
	wantRefusal(t, err, "is .env.prod on stack prod, but that file is missing")
}

func TestEnvFileInAnotherFolder(t *testing.T) {
	t.Parallel()
	files := map[string]string{"api/.env": "KEY=laptop\n", "api/.env.prod": ""}
	spec, _ := productionWith(t, "env_file: api/.env", files)
	_, err := Load(spec, nil, &Vault{})
	wantRefusal(t, err, "the secret KEY is in api/.env, but not set for stack prod: run `devctl -s prod secrets set KEY`")

	files["api/.env.prod"] = "KEY=${KEY}\n"
	spec, _ = productionWith(t, "env_file: api/.env", files)
	_, err = Load(spec, nil, &Vault{})
	wantRefusal(t, err, "the secret KEY is in api/.env, but not set")

	files["Pulumi.prod.secrets"] = encryptedKey
	spec, _ = productionWith(t, "env_file: api/.env", files)
	if got := environmentOf(t, spec)["KEY"]; got != "$ecret" {
		t.Errorf("KEY is %q, want the stack's secret", got)
	}
}

func TestUnreadableEnvIsRefused(t *testing.T) {
	t.Parallel()
	spec, _ := productionWith(t, "env_file: .env", map[string]string{".env": "A=1\nTOKEN='open"})
	_, err := Load(spec, nil, &Vault{})
	wantRefusal(t, err, "unterminated quoted value")
}

func TestPasswordsStayOutOfGit(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		own, ignore string
		refused     bool
	}{
		"a password":           {own: "A=1\nDB_PASSWORD=hunter2", refused: true},
		"a URL":                {own: "A=1\nMAIL=smtp://me:hunter2@mail", refused: true},
		"a password by use":    {own: "A=1\nDB=hunter2", refused: true},
		"a token in a URL":     {own: "A=1\nHOOK=https://chat.example/hunter2aB3dE5fG7hI9jK1lM3", refused: true},
		"a mark in the value":  {own: "A=1\nDB_PASSWORD='hunter2 # plain'", refused: true},
		"marked as plain":      {own: "SMTP_AUTH=login # plain\nVITE_API_KEY='a b' # plain, because browsers get it"},
		"Git ignores the file": {own: "DB_PASSWORD=hunter2", ignore: ".env*"},
		"a reference":          {own: "MAIL=smtp://me:${KEY}@mail\nDB_PASSWORD=${KEY}"},
		"settings":             {own: "PASSWORD_MIN_CHARS=8\nTLS_KEY=/certs/key.pem"},
	} {
		spec, dir := productionWith(t, "environment: {ROOT_PASSWORD: '${DB:-}'}", map[string]string{
			".env.prod": tc.own, ".gitignore": tc.ignore, "Pulumi.prod.secrets": encryptedKey,
		})
		if _, err := child.Output(t.Context(), "git", "init", dir); err != nil {
			t.Fatal(err)
		}

		_, err := Load(spec, nil, &Vault{Partial: true})

		mistakes, refused := errors.AsType[*stacks.SpecError](err)
		if refused != tc.refused || refused && (mistakes.Problems[0].Line != 2 || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestANameHasOneHome(t *testing.T) {
	t.Parallel()
	for own, refused := range map[string]bool{"KEY=plain": true, "KEY=": true, "KEY": true, "KEY=${KEY}": false, "OTHER=${KEY}": false} {
		spec, _ := productionWith(t, "env_file: .env", map[string]string{".env": "", ".env.prod": own, "Pulumi.prod.secrets": encryptedKey})
		spec.SecretVariables = func() (map[string]string, error) { return map[string]string{"KEY": "hunter2"}, nil }
		if !refused {
			if got := environmentOf(t, spec)["KEY"]; got != "hunter2" {
				t.Errorf("with %q, KEY is %q", own, got)
			}
			continue
		}

		_, err := Load(spec, nil, &Vault{})
		wantRefusal(t, err, "has KEY, which the stack's secrets have too")
		wantRefusal(t, err, "`devctl -s prod config set --secret KEY`")
	}
}

func TestIgnoredEnvFileIsDecided(t *testing.T) {
	t.Parallel()
	for laptop, own := range map[string]string{".env.development": ".env.prod", ".env.local": ".env.prod", "mail.env": "mail.env.prod"} {
		t.Run(laptop, func(t *testing.T) {
			t.Parallel()
			project := func(lines string) (*stacks.Spec, string) {
				spec, dir := productionWith(t, "env_file: [tracked.env, "+laptop+"]", map[string]string{
					".gitignore": laptop, laptop: "MODE=laptop\nSESSION_SECRET=dev", "tracked.env": "A=1", own: lines,
				})
				program.Must(t, "git", "init", dir)
				return spec, dir
			}

			spec, _ := project("")
			_, err := Load(spec, nil, &Vault{})
			wantRefusal(t, err, "these variables are in "+laptop+", but not set for stack prod: MODE. Add each as NAME=VALUE to "+own)
			wantRefusal(t, err, "the secret SESSION_SECRET is in "+laptop)

			spec, dir := project("MODE=live\nSESSION_SECRET")
			want := map[string]string{"A": "1", "MODE": "live"}
			if diff := cmp.Diff(want, environmentOf(t, spec)); diff != "" {
				t.Errorf("on the laptop (-want +got):\n%s", diff)
			}
			removeFile(t, dir, laptop)
			if diff := cmp.Diff(want, environmentOf(t, spec)); diff != "" {
				t.Errorf("in CI (-want +got):\n%s", diff)
			}
		})
	}
}

func TestOverrideFileChoosesAnIgnoredEnvFile(t *testing.T) {
	t.Parallel()
	spec, dir := productionWith(t, "user: web", map[string]string{
		".gitignore": "mail.env", "mail.env": "MAIL=real", "compose.prod.yaml": "services: {web: {env_file: mail.env}}",
	})
	spec.Services = append(spec.Services, "compose.prod.yaml")
	program.Must(t, "git", "init", dir)

	if got := environmentOf(t, spec)["MAIL"]; got != "real" {
		t.Errorf("MAIL is %q", got)
	}
}

func TestOwnURLNamesItsSourceOnce(t *testing.T) {
	t.Parallel()
	const keys = "env_file: .env, x-devctl: {postgres: shop, redis: cache}"
	spec, _ := productionWith(t, keys+"}, worker: {image: web, "+keys, map[string]string{
		".env": "", ".env.prod": "A=1\nREDIS_URL=redis://old", "Pulumi.prod.secrets": strings.Replace(encryptedKey, "KEY", "DATABASE_URL", 1),
	})
	spec.SecretVariables = func() (map[string]string, error) { return map[string]string{"DATABASE_URL": "postgres://old"}, nil }

	_, err := Load(spec, nil, &Vault{})

	wantRefusal(t, err, ".env.prod:2: has REDIS_URL, which x-devctl.redis provides too: remove this line")
	wantRefusal(t, err, "Pulumi.prod.secrets: has DATABASE_URL, which x-devctl.postgres provides too: run `devctl -s prod config unset DATABASE_URL`")
	if mistakes, _ := errors.AsType[*stacks.SpecError](err); len(mistakes.Problems) != 2 {
		t.Errorf("want two problems:\n%v", err)
	}
}
