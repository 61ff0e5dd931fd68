package secretcmd_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/cli/clitest"
	"devctl/internal/engine"
)

func withApp(t *testing.T) *clitest.World {
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+"  devctl:services: [../compose.yaml]\n")
	w.Write("compose.yaml", "services: {web: {image: web, environment: {KEY: '${STRIPE_KEY:?}'}}}")
	return w
}

func run(w *clitest.World, stdin string, args ...string) clitest.Result {
	w.Session.Streams.In = strings.NewReader(stdin)
	return w.Run(append([]string{"secrets"}, args...)...)
}

func opened(t *testing.T, w *clitest.World) (map[string]string, error) {
	t.Helper()
	w.Run("secrets", "ls").Want(t, 0)
	spec, err := w.Session.Spec()
	if err != nil {
		t.Fatal(err)
	}
	return spec.SecretVariables()
}

func TestVariables(t *testing.T) {
	t.Parallel()
	w := withApp(t)
	w.Environ["DEVCTL_PASSPHRASE"] = "of the team\n"
	r := run(w, clitest.SecretValue+"\n", "set", "STRIPE_KEY").Want(t, 0, "1 variable in DIR/stacks/Pulumi.local.secrets: commit")
	file, err := os.ReadFile(filepath.Join(w.Dir, "stacks/Pulumi.local.secrets"))
	if err != nil || strings.Contains(r.Out+r.Err+string(file), clitest.SecretValue) || !strings.Contains(r.Out, "STRIPE_KEY") {
		t.Fatalf("%v\n%s%s%s", err, r.Out, r.Err, file)
	}
	mixed := "\ufeffexport PEM=\"a\nb==\"\r\nredis-app=" + clitest.SecretValue + "\nPRICE='$5 #1' # each\nEMPTY=\nOLD=1"
	run(w, mixed, "import").Want(t, 0, "Encrypted 4 variables", "Set 1 secret")
	run(w, "", "rm", "OLD").Want(t, 0, "Removed OLD")

	w.Environ["DEVCTL_HOME"] = t.TempDir() // a colleague
	got, err := opened(t, w)
	want := map[string]string{"STRIPE_KEY": clitest.SecretValue, "PEM": "a\nb==", "PRICE": "$5 #1", "EMPTY": ""}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("%v\n%s", err, diff)
	}
	delete(w.Environ, "DEVCTL_PASSPHRASE")
	shared := "  devctl:services: [../compose.yaml]\n  devctl:state: {backend: 'file://" + t.TempDir() + "'}\n"
	w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+shared)
	run(w, "x", "set", "OTHER").Want(t, 1, "nothing was set", "set DEVCTL_PASSPHRASE")
	w.Run("up", "--yes").Want(t, 2, "Pulumi.local.secrets: cannot be decrypted")
}

func TestEachLaptopHasItsOwnValues(t *testing.T) {
	t.Parallel()
	w := withApp(t)
	w.Fake.Read = func(context.Context, string) (map[string]engine.Output, error) { return nil, engine.ErrNoStack }
	author, colleague := t.TempDir(), t.TempDir()
	w.Environ["DEVCTL_HOME"] = author
	run(w, "STRIPE_KEY=a\nMAIL=a", "import").Want(t, 0, "commit this file")

	w.Environ["DEVCTL_HOME"] = colleague
	w.Run("up", "--yes").Want(t, 2, "does not get its MAIL, STRIPE_KEY", "secrets set MAIL")
	run(w, "", "rm", "MAIL").Want(t, 0, "has no secret variable MAIL")
	run(w, "b", "set", "STRIPE_KEY").Want(t, 0, "only this machine uses it")
	w.Run("config", "check").Want(t, 0, "does not get its MAIL.")
	clitest.WantWords(t, run(w, "", "ls").Want(t, 0).Out, "missing")

	for home, want := range map[string]map[string]string{
		author:    {"STRIPE_KEY": "a", "MAIL": "a"},
		colleague: {"STRIPE_KEY": "b"},
	} {
		w.Environ["DEVCTL_HOME"] = home
		if got, err := opened(t, w); !cmp.Equal(want, got) {
			t.Errorf("got %v, want %v: %v", got, want, err)
		}
	}

	// A stack that cannot be read may be the author's, and must not lose its values.
	w.Environ["DEVCTL_HOME"], w.Environ["DEVCTL_PASSPHRASE"] = author, "of another stack"
	w.Fake.Read = func(context.Context, string) (map[string]engine.Output, error) { return nil, os.ErrPermission }
	if got, err := opened(t, w); err == nil {
		t.Errorf("with a wrong passphrase, the values are %v", got)
	}
}

func TestBadVariables(t *testing.T) {
	t.Parallel()
	w := withApp(t)
	for text, message := range map[string]string{
		"A=1\nB=pa$hidden":                "line 2 must be KEY=VALUE, with single quotes",
		"A=1\nhidden":                     "line 2 must be KEY=VALUE",
		"A=1\nhidden==":                   "a line ends with =",
		"A='hidden":                       "nothing was imported",
		"A=1\nredis-ap=hidden":            "did you mean redis-app?",
		"A=1\nredis-app=hidden":           "stdin:2: redis-app: must be 16",
		"A=" + strings.Repeat("x", 1<<17): "A must be at most 64 KiB",
		"# nothing":                       "has no line KEY=VALUE",
	} {
		if r := run(w, text, "import").Want(t, 2, message); strings.Contains(r.Err, "hidden") {
			t.Errorf("a value is shown: %s", r.Err)
		}
	}
	run(w, "", "set", "A").Want(t, 2, "the value of A is empty")
	run(w, "a\x00", "set", "A").Want(t, 2, "must be text")
	if got, err := opened(t, w); err != nil || len(got) > 0 {
		t.Errorf("kept %v: %v", got, err)
	}
	w.Write("stacks/Pulumi.local.secrets", "\n<<<<<<< HEAD\n")
	run(w, "1", "set", "A").Want(t, 1, "Pulumi.local.secrets:2: ", "finish the merge")
}

func TestListOmitsPasswordsOfAMissingCluster(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.local.yaml", "config: {'devctl:provider': local, 'devctl:redis': {shards: 0}}")

	if out := run(w, "", "list").Want(t, 0).Out; strings.Contains(out, "redis-") || !strings.Contains(out, "haproxy-stats") {
		t.Errorf("it lists:\n%s", out)
	}
}
