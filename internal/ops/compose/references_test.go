package compose

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/api/secretref"
	"devctl/stacks"
)

const withDatabases = "image: web, x-devctl: {postgres: shop, redis: cache}"

// withHidden returns a value with the secrets in angle brackets.
func withHidden(v *Vault, value string) string {
	return regexp.MustCompile(`\$\{secret:[^}]*\}`).ReplaceAllStringFunc(value, func(placeholder string) string {
		return "<" + v.Values[secretref.Names(placeholder)[0]] + ">"
	})
}

func TestReferences(t *testing.T) {
	t.Parallel()
	for written, want := range map[string]string{
		`"${DATABASE_URL}"`:                    "${DATABASE_URL}",
		`"$PGHOST"`:                            "${PGHOST}",
		`"${PGHOST:?is needed}"`:               "${PGHOST}",
		`"${OTHER:-${JDBC_DATABASE_URL}}"`:     "${JDBC_DATABASE_URL}",
		`"${PGHOST}:${PGPORT}"`:                "${PGHOST}:${PGPORT}",
		`"host=${PGHOST}\nport=${PGPORT}"`:     "host=${PGHOST}\nport=${PGPORT}",
		`"${REDIS_URL}/2"`:                     "${REDIS_URL}/2",
		`"${REDIS_PASSWORD}@${REDIS_HOST}"`:    "${REDIS_PASSWORD}@${REDIS_HOST}",
		`"${DATABASE_URL}&key=${TOKEN}"`:       "${DATABASE_URL}<&key=t0ken>",
		`"${PGHOST:-db}:${PGPORT}"`:            "<db:>${PGPORT}",
		`"$${PGHOST} is ${PGHOST}"`:            "<${PGHOST} is >${PGHOST}",
		`"$${secret:redis-app}${PGHOST}"`:      "<${secret:redis-app}>${PGHOST}",
		`"${PGUSER}"`:                          "<mine>",
		`"${PGHOST:-db}"`:                      "<db>",
		`"${PGHOST-}"`:                         "<>",
		`"${PGHOST:+set}"`:                     "<>",
		`"$${PGHOST}"`:                         "<${PGHOST}>",
		`"${TOKEN:-${DATABASE_URL}}${PGUSER}"`: "<t0kenmine>",
	} {
		for _, provider := range []string{stacks.ProviderLocal, stacks.ProviderAWS} {
			text := "services: {web: {" + withDatabases + ", environment: {DB: " + written + "}}}"
			spec := team(files(t, map[string]string{"team.yaml": text}))
			spec.Provider = provider
			env := []string{"TOKEN=t0ken", "PGUSER=mine"}
			vault := &Vault{}
			services, err := Load(spec, env, vault)
			if spec.Facts().Remote && strings.Contains(written, "PGUSER") {
				wantRefusal(t, err, "PGUSER has one value in your shell")
				continue
			}
			if err != nil {
				t.Errorf("%s on %s: %v", written, provider, err)
				continue
			}
			s := services[0]
			value := s.Environment["DB"] + s.Process.Texts["DB"]
			if got := withHidden(vault, value); got != want {
				t.Errorf("%s on %s: got %q, want %q", written, provider, got, want)
			}
			refers := regexp.MustCompile(`\$\{[A-Z]`).MatchString(value)
			if refers != slices.Equal(s.Expanded, []string{"DB"}) {
				t.Errorf("%s: %q is expanded", written, s.Expanded)
			}
			notes := slices.DeleteFunc(onlyNotes(spec, env), func(n stacks.Problem) bool { return n.Message == "takes TOKEN from your shell" })
			if len(notes) > 0 {
				t.Errorf("%s on %s: it has the notes %v", written, provider, notes)
			}
		}
	}
}

func TestReferencesInOtherFiles(t *testing.T) {
	t.Parallel()
	spec := team(files(t, map[string]string{
		"team.yaml": `
x-shared: &shared {ANCHOR: "${PGHOST}"}
services:
  web:
    extends: {file: base.yml, service: base}
    environment: {<<: *shared, DATABASE_URL: "${DATABASE_URL}&pool=5"}
    env_file: web.env
    x-devctl: {postgres: shop}
  plain: {image: web, env_file: web.env}`,
		"base.yml": `services: {base: {image: web, environment: ["LIST=${PGPORT}"]}}`,
		"web.env":  "URL=${DATABASE_URL}\nDEFAULT=${PGPORT:-}\nQUOTED='${PGUSER}'\nPGDATABASE=own\nOWN=$PGDATABASE\nUSER=$PGUSER@x",
	}))
	vault := &Vault{}
	services, err := Load(spec, nil, vault)
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, s := range services {
		for name, value := range s.Environment {
			got[s.Name+" "+name] = withHidden(vault, value)
		}
	}
	want := map[string]string{
		"web ANCHOR": "${PGHOST}", "web LIST": "${PGPORT}", "web DATABASE_URL": "${DATABASE_URL}&pool=5",
		"web URL": "${DATABASE_URL}&pool=5", "web USER": "${PGUSER}<@x>",
		"web DEFAULT": "<>", "web QUOTED": "<${PGUSER}>", "web PGDATABASE": "<own>", "web OWN": "<own>",
		"plain URL": "<>", "plain USER": "<@x>",
		"plain DEFAULT": "<>", "plain QUOTED": "<${PGUSER}>", "plain PGDATABASE": "<own>", "plain OWN": "<own>",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestReferencesInDotEnv(t *testing.T) {
	t.Parallel()
	const dotEnv = "DB_URL=${DATABASE_URL}\nLONG=${DB_URL}&pool=5\nDEFAULT=${PGDATABASE:-db}\nPGUSER=own\nMIXED=$PGUSER@$PGHOST\nSHELL=$PGHOST\n"
	for written, want := range map[string]string{
		`environment: {DB_URL: "${DB_URL}"}`:           "${DATABASE_URL}",
		`environment: {DB_URL: "${DB_URL:?needed}"}`:   "${DATABASE_URL}",
		`environment: {DB_URL: "${DB_URL:-none}"}`:     "${DATABASE_URL}",
		`environment: {DB_URL: "${OTHER:-${DB_URL}}"}`: "${DATABASE_URL}",
		`environment: [DB_URL]`:                        "${DATABASE_URL}",
		`env_file: .env`:                               "${DATABASE_URL}",
		`env_file: web.env`:                            "${DATABASE_URL}<&pool=5>",
		`environment: {DB_URL: "$LONG"}`:               "${DATABASE_URL}<&pool=5>",
		`environment: {DB_URL: "${MIXED}:${PGPORT}"}`:  "<own@>${PGHOST}<:>${PGPORT}",
		`environment: {DB_URL: "${DEFAULT}"}`:          "<db>",
		`environment: {DB_URL: "${SHELL}"}`:            "<mine>",
	} {
		text := "services: {web: {" + withDatabases + ", " + written + "}}"
		spec := team(files(t, map[string]string{"team.yaml": text, ".env": dotEnv, "web.env": "DB_URL=$LONG"}))
		vault := &Vault{}
		services, err := Load(spec, []string{"SHELL=mine"}, vault)
		if err != nil {
			t.Errorf("%s: %v", written, err)
		} else if got := withHidden(vault, services[0].Environment["DB_URL"]); got != want {
			t.Errorf("%s: got %q, want %q", written, got, want)
		}
	}

	const withoutDatabase = `services: {job: {image: web, environment: {DB: "${DB_URL}"}}}`
	spec := team(files(t, map[string]string{"team.yaml": withoutDatabase, ".env": dotEnv}))
	if notes := fmt.Sprint(onlyNotes(spec, nil)); !strings.Contains(notes, "but job lacks that key") {
		t.Errorf("a service without the database has the notes %s", notes)
	}
}

// TestMisplacedReferences checks that they stay unset variables: empty on a local stack, and refused on others.
func TestMisplacedReferences(t *testing.T) {
	t.Parallel()
	const (
		good = `web: {image: web, environment: {DB: "${PGHOST}"}, x-devctl: {postgres: shop}}`
		hint = "x-devctl.postgres only provides it under a service's environment"
	)
	for other, want := range map[string]string{
		`job: {image: web, environment: {DB: "${PGHOST}"}}`:                            hint + ", but job lacks",
		`job: {image: web, environment: {DB: "${PGPORT}"}, x-devctl: {redis: cache}}`:  hint + ", but job lacks",
		`job: {image: web, command: [psql, "${PGHOST}"], x-devctl: {postgres: shop}}`:  hint,
		`job: {image: web, labels: {db: "${PGPASSWORD}"}, x-devctl: {postgres: shop}}`: hint,
		`job: {image: web, environment: {DB: "${REDIS_URL}"}}`:                         "x-devctl.redis only provides it",
	} {
		spec := team(files(t, map[string]string{"team.yaml": "services: {" + good + ", " + other + "}"}))
		services, err := Load(spec, nil, &Vault{})
		if err != nil {
			t.Fatalf("%s: %v", other, err)
		}
		job, web := services[0], services[1]
		if web.Environment["DB"] != "${PGHOST}" || len(job.Expanded) > 0 || markPattern.MatchString(fmt.Sprint(job)) {
			t.Errorf("%s: got %+v", other, services)
		}
		if notes := fmt.Sprint(onlyNotes(spec, nil)); !strings.Contains(notes, want) {
			t.Errorf("%s: the notes are %s", other, notes)
		}
		spec.Provider = stacks.ProviderAWS
		if _, err := Load(spec, nil, &Vault{}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s on a cloud: %v", other, err)
		}
	}
}

// TestReferenceNextToAMissingSecret has a pull request, whose preview must not show a change.
func TestReferenceNextToAMissingSecret(t *testing.T) {
	t.Parallel()
	text := "services: {web: {" + withDatabases + `, environment: {DB: "${DATABASE_URL}&key=${TOKEN}"}}}`
	spec := team(files(t, map[string]string{"team.yaml": text}))
	spec.Provider = stacks.ProviderAWS
	running, err := Load(spec, []string{"TOKEN=t0ken"}, &Vault{})
	if err != nil {
		t.Fatal(err)
	}
	partial := &Vault{Partial: true}
	previewed, err := Load(spec, nil, partial)
	if err != nil || !slices.Equal(partial.Missing, []string{"TOKEN"}) {
		t.Fatalf("it misses %q: %v", partial.Missing, err)
	}
	got := []api.Service{previewed[0].Service}
	partial.AssumeUnchanged(got, []api.Service{running[0].Service})
	if diff := cmp.Diff(running[0].Environment, got[0].Environment); diff != "" {
		t.Error(diff)
	}
}
