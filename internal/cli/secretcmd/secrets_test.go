package secretcmd_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/internal/ops/secrets"
	"devctl/stacks"
)

func TestSecretsList(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).OnDigitalOcean()
	w.Environ["TZ"] = "UTC"
	w.State.Present = true
	w.State.KnownResources = []engine.Resource{
		{Type: secrets.PasswordType, Name: "redis-admin", Created: clitest.Time.Add(-time.Hour), Modified: clitest.Time},
		{Type: secrets.PasswordType, Name: "redis-check", Created: clitest.Time.Add(-time.Hour), Modified: clitest.Time, Inputs: map[string]any{"value": "[encrypted]"}},
		{Type: "devctl:local:Network", Name: "redis-app", Created: clitest.Time},
	}
	w.State.KnownSecrets["digitalocean:token"] = clitest.Time
	w.Environ["SPACES_ACCESS_KEY_ID"] = clitest.SecretValue
	clitest.Golden(t, "secrets.json", w.Run("secrets", "ls", "-o", "json").Want(t, 0).Out)
	out := w.Run("secrets", "ls").Want(t, 0).Out
	for _, row := range []string{"redis-admin ", "generated", "imported", "environment", "SPACES_SECRET_ACCESS_KEY  missing"} {
		if !strings.Contains(out, row) {
			t.Errorf("no %q in:\n%s", row, out)
		}
	}
	if strings.Contains(out, clitest.SecretValue) {
		t.Errorf("a value is shown:\n%s", out)
	}
}

func TestSecretsImport(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	file := filepath.Join(t.TempDir(), "mine.secrets")
	if err := os.WriteFile(file, []byte("redis-app="+clitest.SecretValue+"\nhaproxy-stats="+clitest.SecretValue+"2\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	r := w.Run("secrets", "import", file).Want(t, 0, "warning: others can read "+file+" (mode 0644)", "Set 2 secrets of stack local. devctl up applies the change.")
	if strings.Contains(r.Out+r.Err, clitest.SecretValue) {
		t.Errorf("a value is shown:\n%s%s", r.Out, r.Err)
	}
	if got := w.State.Values["devctl-secrets:redis-app"]; got != clitest.SecretValue || len(w.State.Values) != 2 || !w.State.KnownSecrets["devctl-secrets:haproxy-stats"].Equal(clitest.Time) {
		t.Errorf("kept %v", w.State.Values)
	}

	w = clitest.NewWorld(t)
	w.Session.Streams.In = strings.NewReader(string(stacks.SecretsExample()))
	w.Run("secrets", "import").Want(t, 2, "problems in the secrets, nothing was imported:", "stdin:", "redis-app: is still the placeholder of secrets.example",
		"DIGITALOCEAN_TOKEN is for stacks on digitalocean", "next: devctl secrets example shows every key")
	w.Run("secrets", "import", filepath.Join(t.TempDir(), "none")).Want(t, 2, "read secrets: open ")
	w.Terminal().Run("secrets", "import").Want(t, 2, "FILE is missing, and stdin is a terminal")
	if len(w.State.Values) > 0 {
		t.Errorf("something was kept: %v", w.State.Values)
	}
}

func TestSecretsSet(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("secrets", "set", "redis-ap").Want(t, 2, `unknown secret "redis-ap": did you mean redis-app?`, "next: devctl secrets list lists the keys")
	w.Run("secrets", "set", "redis-app", clitest.SecretValue).Want(t, 2, "write KEY=VALUE, or only one key and give the value on stdin")
	w.Session.Streams.In = strings.NewReader("REPLACE-ME\n")
	w.Run("secrets", "set", "redis-app").Want(t, 2, "the value of redis-app is still the placeholder of secrets.example")
	w.Session.Streams.In = strings.NewReader("short\n")
	if r := w.Run("secrets", "set", "redis-app").Want(t, 2, "the value of redis-app must be 16 to 128 letters"); strings.Contains(r.Err, "short") {
		t.Errorf("the value is shown: %s", r.Err)
	}
	if len(w.State.Values) > 0 {
		t.Errorf("something was kept: %v", w.State.Values)
	}
	w.Session.Streams.In = strings.NewReader(clitest.SecretValue + "\n")
	w.Run("secrets", "set", "redis-app").Want(t, 0, "Set 1 secret of stack local")
	if w.State.Values["devctl-secrets:redis-app"] != clitest.SecretValue {
		t.Errorf("kept %v", w.State.Values)
	}

	w.Terminal()
	restored := 0
	w.Session.Streams.Hidden = func() (func() (string, error), func(), error) {
		return func() (string, error) { return clitest.SecretValue + "-typed", nil }, func() { restored++ }, nil
	}
	if r := w.Run("secrets", "set", "redis-app").Want(t, 0, "Value of redis-app (not shown): "); strings.Contains(r.Err+r.Out, "-typed") {
		t.Errorf("the value is shown: %s", r.Err)
	}
	if w.State.Values["devctl-secrets:redis-app"] != clitest.SecretValue+"-typed" || restored != 1 {
		t.Errorf("kept %v, restored %d times", w.State.Values, restored)
	}
	w.Run("secrets", "rm", "redis-app").Want(t, 0, "Removed redis-app of stack local.")
	w.Run("secrets", "rm", "redis-app").Want(t, 0, "redis-app was not imported for stack local on this machine.")
}

// TestMissingSecrets checks that all missing secrets are reported before anything starts.
func TestMissingSecrets(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t).OnDigitalOcean()
	w.Environ["SPACES_SECRET_ACCESS_KEY"] = clitest.SecretValue
	w.Session.Global.Stack = "prod"
	spec, err := stacks.Parse("Pulumi.prod.yaml", []byte(clitest.DoSpec), "prod")
	if err != nil {
		t.Fatal(err)
	}
	err = session.MissingSecrets(t.Context(), w.Session, spec)
	want := "3 secrets are missing; set each with `devctl -s prod secrets set KEY`, or all with `devctl -s prod secrets import FILE`:\n" +
		"DIGITALOCEAN_TOKEN: API token that creates and deletes the stack's resources.\n" +
		"SPACES_ACCESS_KEY_ID: Access key of Spaces, which stores the files that machines download.\n" +
		"digitalocean-token: API token with which the load balancers move the reserved IP. Give it only the scope reserved_ip:update. " +
		"DigitalOcean adds droplet:read, which shows the workers' keys of every stack in the team that does not set manageDroplets."
	if err == nil || err.Error() != want {
		t.Errorf("got %v, want %s", err, want)
	}
	w.State.KnownSecrets["digitalocean:token"] = clitest.Time
	w.State.KnownSecrets["digitalocean:spacesAccessId"] = clitest.Time
	// If someone else has imported it, it is in the shared state.
	w.State.Present = true
	w.State.KnownResources = []engine.Resource{{Type: secrets.PasswordType, Name: "digitalocean-token", Inputs: map[string]any{"value": "[encrypted]"}}}
	if err := session.MissingSecrets(t.Context(), w.Session, spec); err != nil {
		t.Error(err)
	}
	w.State.KnownResources[0].Inputs = nil // after an update on a machine that has not imported it
	if err := session.MissingSecrets(t.Context(), w.Session, spec); err != nil {
		t.Error(err)
	}
	delete(w.State.KnownSecrets, "digitalocean:token")
	w.State.Refuse = errors.New("no answer")
	if err := session.MissingSecrets(t.Context(), w.Session, spec); err == nil || err.Error() != "no answer" {
		t.Errorf("without an answer: %v", err)
	}
}

func TestSecretsExample(t *testing.T) {
	t.Parallel()
	if out := clitest.NewWorld(t).Run("secrets", "example").Want(t, 0).Out; out != string(stacks.SecretsExample()) {
		t.Errorf("got %s", out)
	}
}

// TestSecretsRotate checks that new passwords reach the state first, and then the stack with its present deployment.
// TestFailedRotation checks that the next command still ends a stolen password at once, and that no later update sets a password.
func TestFailedRotation(t *testing.T) {
	t.Parallel()
	const again = "devctl secrets rotate redis-app --keep 0s"
	w := clitest.NewWorld(t)
	w.Env.Fail = &engine.FailedError{Op: "up", Failures: []engine.Failure{{Message: "no answer"}}}
	w.Run("secrets", "rotate", "redis-app", "--keep", "0s", "--yes").Want(t, 1, again)
	if len(w.State.KnownSecrets) > 0 {
		t.Errorf("still imported: %v", w.State.KnownSecrets)
	}
	w.Env.Fail, w.Cluster.Desired = nil, nil
	w.Run("secrets", "rotate", "redis-app", "--keep", "0s", "--yes").Want(t, 1, "the old passwords may still work", again+" tries again")
}

func TestSecretsRotate(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Cluster.Desired = &api.Deployment{Stack: "local", Redis: api.RedisSpec{Shards: 7}} // not what the spec says
	key := stacks.SecretNamespace + ":" + api.SecretRedisApp
	w.Env.OnRun = func(context.Context) {
		out := clitest.Outputs()
		out.Secrets[api.SecretRedisApp] = w.State.Values[key]
		w.Env.Outputs = clitest.EngineOutputs(out)
	}
	got := w.Run("secrets", "rotate", "redis-app", "--keep", "1h", "--yes").Want(t, 0, "Replaced 1 password of stack local", "end after 1h0m0s")
	fresh := w.State.Values[key]
	if len(fresh) < 16 || strings.Contains(got.Out+got.Err, fresh) {
		t.Errorf("the new password is %q, and the command says:\n%s%s", fresh, got.Out, got.Err)
	}
	if len(w.State.KnownSecrets) > 0 || !slices.Equal(w.Env.Calls, []string{"open devctl:pki:Password", "up"}) {
		t.Errorf("still imported: %v; calls %q", w.State.KnownSecrets, w.Env.Calls)
	}
	if len(w.Cluster.Deploys) != 1 {
		t.Fatalf("%d deployments were sent", len(w.Cluster.Deploys))
	}
	sent := w.Cluster.Deploys[0]
	if sent.Deployment.Redis.Shards != 7 || sent.Keep == nil || *sent.Keep != 3600 || sent.Secrets[api.SecretRedisApp] != fresh || sent.Secrets[api.SecretStats] != "stats-secret" {
		t.Errorf("sent %+v", sent)
	}

	w = clitest.NewWorld(t)
	w.Run("secrets", "rotate", "redis-ap", "--yes").Want(t, 2, `unknown secret "redis-ap"`)
	w.Run("secrets", "rotate", "--keep", "-1s", "--yes").Want(t, 2, "--keep does not take")
	w.Run("secrets", "rotate").Want(t, 2, "needs confirmation")
	w.Terminal("no").Run("secrets", "rotate").Want(t, 130, "Replace 5 passwords of stack local?")
	if w.Touched() || len(w.State.Values) > 0 {
		t.Error("something was changed")
	}
	w = clitest.NewWorld(t).OnDigitalOcean()
	w.Run("secrets", "rotate", "DIGITALOCEAN_TOKEN", "--yes").Want(t, 2, "devctl cannot replace DIGITALOCEAN_TOKEN")
}
