package configcmd_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
	"devctl/test/program"
)

// newShop returns a repository with a stack on a server, whose service gets the variables of .env.
func newShop(t *testing.T) *clitest.World {
	w := clitest.NewWorld(t)
	w.Dir = filepath.Join(t.TempDir(), "shop")
	w.Fake.Read = func(context.Context, string) (map[string]engine.Output, error) { return nil, engine.ErrNoStack }
	w.Write("compose.yaml", "services: {web: {image: web, env_file: .env, x-devctl: {postgres: shop}}, api: {image: api, env_file: api/.env}}")
	w.Write(".env", "")
	w.Write("api/.env", "")
	program.Must(t, "git", "init", w.Dir)
	w.Run(strings.Fields("stack init prod --from servers --server root@203.0.113.1 --domain shop.example")...).Want(t, 0)
	w.Environ["DEVCTL_STACK"] = "prod"
	return w
}

func run(w *clitest.World, command string) clitest.Result { return w.Run(strings.Fields(command)...) }

// wantHomes checks the lines of a stack's file, without comments, and the stack's secrets.
func wantHomes(w *clitest.World, file, lines string, secrets map[string]string) {
	w.T.Helper()
	text, err := os.ReadFile(filepath.Join(w.Dir, file))
	if err != nil {
		w.T.Fatal(err)
	}
	var got string
	for line := range strings.Lines(string(text)) {
		if !strings.HasPrefix(line, "#") {
			got += line
		}
	}
	if diff := cmp.Diff(lines, got); diff != "" {
		w.T.Errorf("%s (-want +got):\n%s", file, diff)
	}

	spec := w.Spec("prod")
	w.Session.Unlock(spec)
	values, err := spec.SecretVariables()
	if diff := cmp.Diff(secrets, values); err != nil || diff != "" {
		w.T.Errorf("the secrets (-want +got): %v\n%s", err, diff)
	}
}

func TestSetSortsAndMoves(t *testing.T) {
	t.Parallel()
	w := newShop(t)

	r := run(w, "config set TITLE=$5 STRIPE_KEY=hidden SMTP_AUTH=login").Want(t, 0, "Encrypted 2 variables", ".env.prod: commit", "deploy applies")
	wantHomes(w, ".env.prod", "TITLE=\"\\$5\"\n", map[string]string{"STRIPE_KEY": "hidden", "SMTP_AUTH": "login"})
	if strings.Contains(r.Out+r.Err, "hidden") {
		t.Errorf("it shows a secret:\n%s%s", r.Out, r.Err)
	}

	run(w, "config set --plain SMTP_AUTH").Want(t, 0)
	run(w, "config set --secret TITLE").Want(t, 0)
	wantHomes(w, ".env.prod", "SMTP_AUTH=login # plain\n", map[string]string{"STRIPE_KEY": "hidden", "TITLE": "$5"})

	run(w, "config set SMTP_AUTH=cram TITLE=Shop").Want(t, 0) // the user's word lasts
	wantHomes(w, ".env.prod", "SMTP_AUTH=cram # plain\n", map[string]string{"STRIPE_KEY": "hidden", "TITLE": "Shop"})

	w.Write(".env", "STRIPE_KEY=laptop\nDEBUG=1")
	run(w, "config unset STRIPE_KEY TITLE").Want(t, 0)
	run(w, "secrets set MAIL=a=b TOKEN=hidden").Want(t, 0, "config set --plain MAIL")
	wantHomes(w, ".env.prod", "SMTP_AUTH=cram # plain\nSTRIPE_KEY\n", map[string]string{"MAIL": "a=b", "TOKEN": "hidden"})
	clitest.WantWords(t, run(w, "config list").Want(t, 0).Out,
		"DATABASE_URL secret x-devctl.postgres [secret]",
		"DEBUG missing",
		"SMTP_AUTH plain DIR/.env.prod cram",
		"STRIPE_KEY left out DIR/.env.prod",
		"TOKEN secret DIR/stacks/Pulumi.prod.secrets [secret]")

	run(w, "secrets delete MAIL TOKEN").Want(t, 0, "Removed MAIL, TOKEN")
	wantHomes(w, ".env.prod", "SMTP_AUTH=cram # plain\nSTRIPE_KEY\n", nil)
}

func TestOneCommandSettlesTwoHomes(t *testing.T) {
	t.Parallel()
	w := newShop(t)
	run(w, "secrets set TITLE=served LEVEL=info").Want(t, 0)
	w.Write(".env.prod", "LEVEL=debug\nA=1\nTITLE=hidden\n")

	run(w, "config check").Want(t, 2, "has LEVEL, TITLE, which the stack's secrets have too", "`devctl -s prod config set --secret LEVEL TITLE`")
	run(w, "config set --secret LEVEL TITLE").Want(t, 0)

	wantHomes(w, ".env.prod", "A=1\n", map[string]string{"TITLE": "served", "LEVEL": "info"})
}

func TestSetFindsTheFileOfAService(t *testing.T) {
	t.Parallel()
	w := newShop(t)
	w.Write("api/.env", "PORT=1\nAPI_TOKEN=laptop")

	run(w, "config set PORT=2 API_TOKEN=real").Want(t, 0)

	wantHomes(w, "api/.env.prod", "API_TOKEN=${API_TOKEN}\nPORT=2\n", map[string]string{"API_TOKEN": "real"})
	w.Write(".env.prod", "PORT=3")
	run(w, "config set PORT=4").Want(t, 2, "edit the file that you mean")
}

func TestImportedFilesStayPrivate(t *testing.T) {
	t.Parallel()
	for command, tc := range map[string]struct {
		says, lines string
		secrets     map[string]string
	}{
		"config set --file": {"Skipped DATABASE_URL", "TITLE=\"Our shop\"\n", map[string]string{"SECRET_KEY": "a$b"}},
		"secrets import": {
			"config set --plain TITLE", "", map[string]string{"SECRET_KEY": "a$b", "TITLE": "Our shop", "DATABASE_URL": "postgres://a:b@old/db"},
		},
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			w := newShop(t)
			w.Write(".env.prod", "TITLE=Shop")
			w.Write("old.txt", "DATABASE_URL='postgres://a:b@old/db'\nSECRET_KEY='a$b'\nTITLE='Our shop'\n")

			run(w, command+" "+filepath.Join(w.Dir, "old.txt")).Want(t, 0, tc.says)

			wantHomes(w, ".env.prod", tc.lines, tc.secrets)
			program.Must(t, "git", "-C", w.Dir, "check-ignore", "old.txt")
			if private := w.Session.Services().Exports; len(private) != 1 || filepath.Base(private[0]) != "old.txt" {
				t.Errorf("builds and mounts leave out %q", private)
			}
		})
	}
}

func TestBadChangesChangeNothing(t *testing.T) {
	t.Parallel()
	w := newShop(t)
	w.Write(".env.prod", "URL=https://${HOST}\n")
	for command, message := range map[string]string{
		"config set":                       "give either NAME=VALUE or --file",
		"config set A=1 B hidden":          "write NAME=VALUE",
		"config set A=1 hidden!=1":         "a name must be",
		"config set A=1 redis-app=hidden":  "is a secret of devctl itself",
		"config set --secret A=1 B":        "B has no value yet",
		"config set --secret URL":          "uses the variable HOST",
		"config unset URL ULR":             "has no variable ULR",
		"secrets set A=1 hidden==":         "has no value",
		"secrets set A=1 redis-app=hidden": "must be 16",
	} {
		if r := run(w, command).Want(t, 2, message); strings.Contains(r.Err, "hidden") {
			t.Errorf("%s shows a value: %s", command, r.Err)
		}
	}
	wantHomes(w, ".env.prod", "URL=https://${HOST}\n", nil)

	w.Write("compose.yaml", "services: {web: {image: web}}")
	run(w, "config set A=1").Want(t, 0, "no service gets A")
}
