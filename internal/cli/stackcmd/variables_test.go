package stackcmd_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/base/child"
	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/internal/ops/compose"
)

const (
	blog = `services:
  web:
    image: blog
    ports: ["${PORT}:8000"]
    env_file: .env
  db:
    image: mysql
    ports: ["3306:3306"]
    environment: {MYSQL_ROOT_PASSWORD: "${DB:-root}"}
`
	blogEnv = `PORT=8080
TITLE='My $blog' # in the header
DEBUG=1
SITE=http://localhost:8080
DB=laptop
DATABASE=mysql://root:${DB}@db/blog
MAIL=smtp://me:laptop@mail
HOOK=https://chat.example/laptop0123456789abcdefgh
UNUSED=
`
)

func newBlog(t *testing.T) *clitest.World {
	w, _ := newApp(t)
	w.Write("compose.yaml", blog)
	w.Write(".env", blogEnv)
	return w
}

// webOf returns the variables that the service web gets on a stack.
func webOf(w *clitest.World, stack string) map[string]string {
	w.T.Helper()
	spec := w.Spec(stack)
	w.Session.Unlock(spec)
	vault := &compose.Vault{}
	services, err := compose.Load(spec, nil, vault)
	if err != nil {
		w.T.Fatal(err)
	}

	values := map[string]string{}
	for name, hidden := range services[1].Environment {
		values[name] = vault.Values[strings.TrimSuffix(strings.TrimPrefix(hidden, "${secret:"), "}")]
	}
	return values
}

func TestInitAsksForVariables(t *testing.T) {
	t.Parallel()
	w := newBlog(t)
	answer(w, []string{"", "", "db", "", "-", "g", "${DEVCTL_URL_WEB}"}, "", "-", "g", "g", "smtp://me:own@mail", "-")

	r := w.Run(strings.Fields(initOnServer)...).Want(t, 0, "or none [web:8000]: ", "one of db:3306, web:8000",
		"DEBUG (.env has DEBUG=1): ", "cannot generate SITE", "need a value for DB", "cannot generate MAIL")

	got := webOf(w, "prod")
	if !regexp.MustCompile(`^[0-9a-f]{32}$`).MatchString(got["DB"]) {
		t.Errorf("DB is %q, want a generated value", got["DB"])
	}
	want := map[string]string{
		"PORT": "8080", "TITLE": "My $blog", "SITE": "https://shop.example", "MAIL": "smtp://me:own@mail",
		"DB": got["DB"], "DATABASE": "mysql://root:" + got["DB"] + "@db/blog",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the variables of web (-want +got):\n%s", diff)
	}
	shown := r.Out + r.Err + read(w, ".env.prod") + read(w, "stacks/Pulumi.prod.secrets")
	for _, text := range []string{"laptop", "me:own", got["DB"], "secrets set DB", "warning"} {
		if strings.Contains(shown, text) {
			t.Errorf("it shows %q:\n%s", text, shown)
		}
	}
	wantHosts(w, "prod", "shop.example")
}

func TestInitStoresSecretsBeforeTheBucketExists(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	w.Fake.Read = func(context.Context, string) (map[string]engine.Output, error) { return nil, errors.New("no bucket") }
	answer(w, []string{"", "", "", "", "live"}, "sk-of-prod")

	r := w.Run("stack", "init", "prod", "--from", "digitalocean").Want(t, 0)

	clitest.WantWords(t, read(w, "stacks/Pulumi.prod.secrets"), "STRIPE_KEY")
	if strings.Contains(r.Out, "secrets set STRIPE_KEY") {
		t.Errorf("it asks again:\n%s", r.Out)
	}
}

func TestInitAsksForNoSecretThatItCannotStore(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	answer(w, []string{"", "", "", "", "live"})

	r := w.Run("stack", "init", "prod", "--from", "aws").Want(t, 0, "which `cloud setup` creates")

	clitest.WantWords(t, r.Out, "secrets set STRIPE_KEY")
	clitest.WantWords(t, read(w, ".env.prod"), "\nMODE=live\n")
}

func TestInitWithoutTerminalNamesTheSteps(t *testing.T) {
	t.Parallel()
	w := newBlog(t)
	w.Write(".gitignore", ".env*\n")
	if _, err := child.Output(t.Context(), "git", "init", w.Dir); err != nil {
		t.Fatal(err)
	}

	r := w.Run(strings.Fields(initOnServer)...).Want(t, 0, "To serve web:8000 there")

	clitest.Golden(t, "variables.txt", r.Out+"\n"+read(w, ".env.prod")+"\n"+read(w, "compose.prod.yaml"))
	w.Run("config", "check", "-s", "prod").Want(t, 2, "DEBUG, SITE", "secrets set DB`", "secrets set MAIL`", "secrets set HOOK`")

	edit(w, ".env.prod", `# (DEBUG|SITE)=.*`, "$1=own")
	edit(w, "compose.prod.yaml", `(?s)services: \{\}.*these:\n|# (services|  )`, "$1")
	for _, name := range []string{"DB", "MAIL", "HOOK"} {
		w.Session.Streams.In = strings.NewReader("only-for-prod")
		w.Run("-s", "prod", "secrets", "set", name).Want(t, 0)
	}
	w.Run("config", "check", "-s", "prod").Want(t, 0)
	wantHosts(w, "prod", "shop.example")
}

func TestCopyOfAStackHasItsVariables(t *testing.T) {
	t.Parallel()
	w := newBlog(t)
	w.Write(".env.prod", "PORT=81\nBUCKET=blog-prod\nDEBUG\nSITE=https://shop.example")
	w.Run(strings.Fields(initOnServer+" --web web:8000")...).Want(t, 0)
	w.Session.Streams.In = strings.NewReader("only-for-prod")
	w.Run("-s", "prod", "secrets", "set", "API_KEY").Want(t, 0)
	if err := os.Remove(filepath.Join(w.Dir, ".env")); err != nil {
		t.Fatal(err)
	}

	r := w.Run("stack", "init", "staging", "--from", "prod", "--server", "root@203.0.113.2").Want(t, 0)

	clitest.WantWords(t, r.Out, "devctl -s staging secrets set API_KEY", "from .env.prod, for you")
	clitest.WantWords(t, read(w, ".env.staging"), "\nPORT=81\n# BUCKET=blog-prod\nDEBUG\n# SITE=https://shop.example\nTITLE='My $blog'")
	if got := w.Spec("staging").Network.CIDR; got != "10.213.1.0/24" {
		t.Errorf("the second stack has the network %s, want the one after the first", got)
	}
}

func TestMistakeInTheOnlySpecIsNamed(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	w.Run("init").Want(t, 0)
	edit(w, "stacks/Pulumi.shop.yaml", "  devctl:provider", "\tdevctl:provider")
	w.Environ["DEVCTL_HOME"] = t.TempDir() // a colleague has selected no stack

	for _, command := range []string{"config check", "preview", "up --yes", "deploy"} {
		w.Run(strings.Fields(command)...).Want(t, 2, "Pulumi.shop.yaml:", "tab")
	}
	w.Run("config", "check", "-s", "local").Want(t, 2, `stack "local" does not exist`)
}

const (
	lists = `x-app: &app
  image: lists
  env_file: .env
  depends_on: [db, redis]
services:
  web: {<<: *app, command: ./manage.py runserver, ports: ["8000:8000"]}
  worker: {<<: *app, environment: ["DATABASE_URL=postgres://lists:lists@db/lists"]}
  db: {image: "postgres:17", environment: {POSTGRES_PASSWORD: lists}, volumes: ["data:/var/lib/postgresql/data"]}
  redis: {image: "redis:7"}
volumes: {data: }
`
	listsEnv = "DEBUG=1\nSECRET_KEY=dev\nTITLE=Lists\nDATABASE_URL=postgres://lists:lists@db/lists\nBROKER=redis://redis:6379/1\n"
	exported = "DATABASE_URL='postgres://a:b@old/db'\nREDIS_URL='rediss://:b@old'\nSECRET_KEY='a$b'\nTITLE='Our lists'\nLEVEL=info\n"
)

func TestInitTakesADevelopmentFileToProduction(t *testing.T) {
	t.Parallel()
	for name, flags := range map[string]string{"flags": " --web web:8000 --managed db,redis", "Enter at each question": ""} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, _ := newApp(t)
			w.Write("compose.yaml", lists)
			w.Write(".env", listsEnv)
			w.Write("old.env", exported)
			if flags == "" {
				answer(w, []string{"", "", "", ""}, "")
			}

			r := w.Run(strings.Fields(initOnServer+flags+" --variables "+filepath.Join(w.Dir, "old.env"))...).Want(t, 0, "has `runserver`")

			clitest.Golden(t, "development.txt", r.Out+"\n"+read(w, ".env.prod")+"\n"+read(w, "compose.prod.yaml"))
			w.Run("config", "check", "-s", "prod").Want(t, 0)
			got := webOf(w, "prod") // of the worker
			if got["SECRET_KEY"] != "a$b" || got["TITLE"] != "Our lists" || got["DEBUG"] != "" {
				t.Errorf("the variables are %v", got)
			}
		})
	}
}

func TestInitKeepsDatabasesWithoutAnAnswer(t *testing.T) {
	t.Parallel()
	w, _ := newApp(t)
	w.Write("compose.yaml", lists)
	w.Write(".env", listsEnv)

	w.Run(strings.Fields(initOnServer+" --managed web")...).Want(t, 2, "it can replace: db, redis")
	w.Run(strings.Fields(initOnServer)...).Want(t, 0, "Your databases run as they are")
}
