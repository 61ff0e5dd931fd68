package compose

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/image/bindmounts"
	"devctl/internal/ops/drafts"
	"devctl/stacks"
)

// production returns a stack on servers, next to a laptop's .env. Its service web has the given keys.
func production(t *testing.T, service string, files map[string]string) *stacks.Spec {
	files["compose.yaml"] = "services: {web: {image: web, " + service + "}}"
	spec := stackWith(t, "", files)
	spec.Provider = stacks.ProviderServers
	return spec
}

func TestProductionTakesNoLaptopValues(t *testing.T) {
	t.Parallel()
	for name, tc := range map[string]struct {
		value, own    string // of the variable A, and the text of .env.prod
		shell         []string
		want, refusal string
	}{
		"the fallback of a secret":    {value: "${SECRET_KEY:-dev}", refusal: "the secret SECRET_KEY would get its fallback"},
		"CI withholds the secret":     {value: "${API_TOKEN:-dev}", shell: []string{"API_TOKEN="}, refusal: "the secret API_TOKEN"},
		"a blank line of a template":  {value: "${DB_PASSWORD:-root}", own: "DB_PASSWORD=", refusal: "the secret DB_PASSWORD"},
		"a URL with a password":       {value: "${MAIL:-smtp://a:b@mail}", refusal: "the secret MAIL"},
		"inside a word":               {value: "a${SECRET:-dev}b", refusal: "the secret SECRET"},
		"an inner fallback":           {value: "${ONE:-${SECRET:-dev}}", refusal: "the secret SECRET"},
		"inside that of a secret":     {value: "${SECRET:-${OTHER:-dev}}", refusal: "run `devctl -s prod secrets set OTHER`"},
		"the password of a URL":       {value: "postgres://app:${PG:-dev}@db", refusal: "the secret PG"},
		"the user of a URL":           {value: "postgres://${WHO:-app}:x@db", want: "postgres://app:x@db"},
		"only the laptop sets it":     {value: "${MODE:-debug}", refusal: "the variable MODE is in .env, but not set for stack prod: add the line MODE=VALUE to .env.prod"},
		"the fallback is meant":       {value: "${DB_PASSWORD:-root}", own: "DB_PASSWORD=root", want: "root"},
		"a setting of no machine":     {value: "${TOKEN_TTL:-60} ${PASSWORD_FILE:-/a}", want: "60 /a"},
		"settings with secret words":  {value: "${PASSWORD_MIN_CHARS:-8} ${CACHE_KEY:-v1} ${BASIC_AUTH:-off}", want: "8 v1 off"},
		"an empty fallback":           {value: "x${SECRET_KEY:-}", want: "x"},
		"the shell fills in":          {value: "${SECRET_KEY:-dev}", shell: []string{"SECRET_KEY=real"}, want: "real"},
		"the shell disagrees":         {value: "${MODE}", own: "MODE=live", shell: []string{"MODE=test"}, refusal: "MODE has one value in your shell, and another in .env.prod"},
		"the shell exports .env":      {value: "${MODE}", own: "MODE=live", shell: []string{"MODE=development"}, want: "live"},
		"only the exported .env":      {value: "${KEY}", shell: []string{"KEY=laptop"}, refusal: "the secret KEY is in .env, but not set"},
		"the stack's name is offered": {value: "${DEVCTL_STACK:-dev}", want: "prod"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			spec := production(t, "environment: {A: '"+tc.value+"'}", map[string]string{".env.prod": tc.own})
			vault := &Vault{}

			services, err := Load(spec, tc.shell, vault)

			if tc.refusal != "" {
				wantRefusal(t, err, tc.refusal)
			} else if err != nil {
				t.Fatal(err)
			} else if got := vault.reveal(services[0].Environment["A"]); got != tc.want {
				t.Errorf("A is %q, want %q", got, tc.want)
			}
		})
	}
}

func wantRefusal(t *testing.T, err error, text string) {
	t.Helper()
	if mistakes, refused := errors.AsType[*stacks.SpecError](err); !refused || !strings.Contains(fmt.Sprint(mistakes.Problems), text) {
		t.Errorf("got %v, want a refusal with %q", err, text)
	}
}

func TestProductionRefusesOtherLaptopValues(t *testing.T) {
	t.Parallel()
	for service, refusal := range map[string]string{
		"environment: {MYSQL_ROOT_PASSWORD: '${DB:-root}'}":                "the secret DB",
		"environment: {DB: '${DATABASE_URL}'}, x-devctl: {postgres: shop}": "DATABASE_URL has one value in your shell, and another in the stack's database shop",
		"volumes: ['./.env:/app/.env:ro']":                                 "has the .env of this machine",
		"env_file: [.env, {path: .env.local, required: false}]":            "these variables are in .env.local, but not set for stack prod: A",
		"volumes: ['./.env.local:/app/.env:ro']":                           "has the .env.local of this machine",
	} {
		_, err := Load(production(t, service, map[string]string{".env.prod": "", ".env.local": "A=1"}), []string{"DATABASE_URL=postgres://laptop"}, &Vault{})
		wantRefusal(t, err, refusal)
	}
}

func TestFallbacksThatProductionDoesNotUse(t *testing.T) {
	t.Parallel()
	spec := production(t, "environment: {A: '${SECRET:-insecure}'}}, tool: {image: tool, profiles: [dev], command: '${TOKEN:-we}', entrypoint: '${DB:-web://a:b@laptop}'",
		map[string]string{".env.prod": ""})
	if got := SurveyVariables(&drafts.Draft{Spec: spec}).All; len(got) != 1 || got[0].Name != "SECRET" {
		t.Errorf("`stack init` asks for %v, want SECRET", got)
	}
}

func TestPrivateFilesStayOnTheLaptop(t *testing.T) {
	t.Parallel()
	spec := production(t, "build: ., volumes: ['./:/site:ro']", map[string]string{
		".env.prod": "", ".env.local": "A=1", "shop.dump": "rows", "index.html": "", "Dockerfile": "FROM scratch\nCOPY . .",
	})
	dir, _ := filepath.EvalSymlinks(filepath.Dir(spec.ComposeFiles()[0]))
	services, err := Load(spec, nil, &Vault{Exports: []string{filepath.Join(dir, "shop.dump")}})
	if err != nil {
		t.Fatal(err)
	}

	var mounted []string
	err = bindmounts.Walk(services[0].Parts[0], func(name string, _ fs.FileInfo) error {
		mounted = append(mounted, name)
		return nil
	})
	if diff := cmp.Diff([]string{"Dockerfile", "index.html"}, mounted[1:]); err != nil || diff != "" {
		t.Errorf("the mount (-want +got): %v\n%s", err, diff)
	}

	built := func(reads ...string) (names []string) {
		build, folder := *services[0].Source.Build, filepath.Join(t.TempDir(), "context")
		build.Reads = reads
		if err := build.Copy(t.Context(), folder); err != nil {
			t.Fatal(err)
		}
		entries, _ := os.ReadDir(folder)
		for _, entry := range entries {
			names = append(names, entry.Name())
		}
		return names
	}
	if diff := cmp.Diff([]string{"Dockerfile", "compose.yaml", "index.html"}, built()); diff != "" {
		t.Errorf("the build (-want +got):\n%s", diff)
	}
	if got := built(".env"); !slices.Contains(got, ".env") {
		t.Errorf("a Dockerfile that names .env gets %v", got)
	}
}
