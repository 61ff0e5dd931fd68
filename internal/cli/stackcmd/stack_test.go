package stackcmd_test

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/internal/cli/clitest"
	"devctl/internal/cli/stackcmd"
	"devctl/internal/engine"
)

func TestStackInit(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	r := w.Run("stack", "init", "alpha", "--from", "local").Want(t, 0)
	clitest.Golden(t, "stack-init-local.txt", r.Out)
	w.Run("config", "check", "-s", "alpha").Want(t, 0, "the spec of stack alpha is valid")
	w.Run("stack", "init", "alpha", "--from", "local").Want(t, 1, "error: DIR/stacks/Pulumi.alpha.yaml already exists, nothing was written", "next: choose another name")

	clitest.Golden(t, "stack-init-digitalocean.txt", w.Run("stack", "init", "prod", "--from", "digitalocean").Want(t, 0).Out)
	var created struct {
		Stack, File, CIDR string
		Edit              []struct{ Key string }
	}
	out := w.Run("stack", "init", "prod-2", "--from", "digitalocean", "-o", "json").Want(t, 0).Out
	if err := json.Unmarshal([]byte(out), &created); err != nil || created.Stack != "prod-2" || created.CIDR == "10.60.0.0/20" || len(created.Edit) < 3 {
		t.Errorf("created %+v, %v", created, err)
	}
	w.Run("stack", "init", "beta").Want(t, 2, "--from is missing: use local, servers, aws, digitalocean", "next: devctl stack init --help")
	w.Run("stack", "init", "beta", "--from", "azure").Want(t, 2, `there is no example for "azure"`)
	w.Run("stack", "init", "Beta!", "--from", "local").Want(t, 2, `stack name "Beta!" must be`)
}

func TestStackSelect(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.alpha.yaml", clitest.AlphaSpec)
	checked := func(stack string, args ...string) {
		t.Helper()
		w.Run(append(args, "config", "check")...).Want(t, 0, "the spec of stack "+stack+" is valid")
	}
	checked("local")
	w.Run("stack", "select", "alhpa").Want(t, 2, `stack "alhpa" does not exist`, "next: devctl stack list lists the stacks")
	w.Run("stack", "select", "alpha").Want(t, 0, "now use stack alpha")
	checked("alpha")
	checked("local", "-s", "local")
	w.Environ["DEVCTL_STACK"] = "local"
	checked("local")
	checked("alpha", "-s", "alpha")

	// A command to paste names the stack if it is not the selected one, or if the environment names another.
	w.Env.Outputs = nil
	w.Run("outputs", "-s", "alpha").Want(t, 1, "next: devctl -s alpha up\n")
	delete(w.Environ, "DEVCTL_STACK")
	w.Run("outputs").Want(t, 1, `stack "alpha" is not up`+"\nnext: devctl up\n")
	w.Run("outputs", "-s", "local").Want(t, 1, "next: devctl -s local up\n")
	if out := w.Run("stack", "ls").Want(t, 0).Out; !strings.Contains(out, "alpha *") || strings.Contains(out, "local *") {
		t.Errorf("stack list:\n%s", out)
	}
	if out := w.Run("__complete", "logs", "redis-1").Want(t, 0).Out; !strings.Contains(out, "redis-1.service") {
		t.Errorf("completion: %s", out)
	}

	other := clitest.NewWorld(t)
	other.Environ["DEVCTL_HOME"] = w.Environ["DEVCTL_HOME"]
	other.Run("config", "check").Want(t, 0, "the spec of stack local is valid") // another project

	if err := os.Remove(filepath.Join(w.Dir, "stacks", "Pulumi.alpha.yaml")); err != nil {
		t.Fatal(err)
	}
	w.Run("config", "check").Want(t, 2, `stack "alpha" does not exist`, "next: the stack was selected with `devctl stack select`")
	w.Run("stack", "select", "local").Want(t, 0)
	checked("local")

	if err := os.WriteFile(filepath.Join(w.Environ["DEVCTL_HOME"], "selected.json"), []byte("{"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.Run("config", "check").Want(t, 1, "read which stack is selected: unexpected end of JSON input; remove ")
}

func TestStackRemove(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.alpha.yaml", clitest.AlphaSpec)
	w.Run("stack", "select", "alpha").Want(t, 0)
	w.State.Present, w.State.KnownResources = true, []engine.Resource{{Name: "network"}, {Name: "main"}}
	w.Run("stack", "rm", "alpha", "--yes").Want(t, 1, `stack "alpha" has 2 resources, nothing was removed`, "next: devctl destroy removes them")
	w.State.KnownResources = nil
	w.Env.Leftover = []string{"container devctl-alpha-data-1"}
	w.Run("stack", "rm", "alpha", "--yes").Want(t, 1, "stack alpha still has 1 container, nothing was removed")
	w.Env.Leftover = nil
	leftovers := w.Session.Host.Leftovers
	w.Session.Host.Leftovers = func(context.Context, string) ([]string, error) { return nil, errors.New("no Docker answers") }
	w.Run("stack", "rm", "alpha", "--yes").Want(t, 1, "nothing was removed: no Docker answers", "next: devctl doctor")
	w.Session.Host.Leftovers = leftovers
	w.Terminal("alhpa").Run("stack", "rm", "alpha").Want(t, 130, `"alhpa" is not "alpha": nothing was changed`)
	if len(w.State.Calls) > 0 {
		t.Errorf("something was removed: %q", w.State.Calls)
	}
	w.Run("stack", "rm", "alpha", "--yes", "--keep-spec").Want(t, 0, "Removed stack alpha.")
	w.Run("config", "check", "-s", "alpha").Want(t, 0)
	w.Run("stack", "select", "alpha").Want(t, 0)
	w.Terminal("alpha").Run("stack", "rm", "alpha").Want(t, 0, "Removed DIR/stacks/Pulumi.alpha.yaml.", "use stack local again", "Removed stack alpha.")
	if want := []string{"remove alpha", "forget alpha", "forget alpha"}; !slices.Equal(w.State.Calls, want) {
		t.Errorf("calls %q, want %q", w.State.Calls, want)
	}
	w.Run("stack", "rm", "alpha", "--yes").Want(t, 2, `stack "alpha" does not exist`)
}

func TestStackExportAndImport(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("stack", "export").Want(t, 1, `stack "local": the stack does not exist; `+"`devctl up` creates it")
	w.State.Present = true
	if out := w.Run("stack", "export").Want(t, 0).Out; out != "local\n" {
		t.Errorf("exported %q", out)
	}
	file := filepath.Join(t.TempDir(), "backup.json")
	w.Run("stack", "export", file).Want(t, 0, "Wrote the state of stack local to "+file)
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("the file: %v, %v", info.Mode(), err)
	}

	w.Run("stack", "import", file).Want(t, 2, "use --yes or set DEVCTL_YES=true")
	w.Run("stack", "import", filepath.Join(t.TempDir(), "none"), "--yes").Want(t, 2, "read state: open ")
	w.Run("stack", "import", file, "--yes", "-s", "prod").Want(t, 1, `import into stack "prod": it is the state of stack "local" of project "devctl"; nothing was changed`,
		"next: choose the stack with -s, or use --force to import it anyway")
	if slices.ContainsFunc(w.State.Calls, func(call string) bool { return strings.HasPrefix(call, "import") }) {
		t.Errorf("something was imported: %q", w.State.Calls)
	}
	nothing := filepath.Join(t.TempDir(), "nothing.json")
	if err := os.WriteFile(nothing, []byte("empty"), 0o600); err != nil {
		t.Fatal(err)
	}
	w.State.KnownResources = []engine.Resource{{Name: "network"}}
	w.Run("stack", "import", nothing, "--yes").Want(t, 1,
		`import into stack "local": the new state has no resources, but the current one has 1; nothing was changed`,
		"next: devctl destroy removes the resources, --force only removes them from the state")
	w.State.Newer = true
	w.Run("stack", "import", file, "--yes").Want(t, 1, "its state has changed since this one was exported; nothing was changed", "then --force replaces it")
	if slices.ContainsFunc(w.State.Calls, func(call string) bool { return strings.HasPrefix(call, "import") }) {
		t.Errorf("an empty or older state was imported: %q", w.State.Calls)
	}
	w.Run("stack", "import", file, "--yes", "--force").Want(t, 0)
	w.State.Calls, w.State.Newer = nil, false
	out := w.Run("stack", "import", file, "--yes", "-o", "json").Want(t, 0).Out
	if want := "{\n  \"stack\": \"local\",\n  \"resources\": 12\n}\n"; out != want {
		t.Errorf("got %s", out)
	}
	w.Run("stack", "import", file, "--yes", "--force", "-s", "prod").Want(t, 0, "warning: it is the state of stack \"local\"", "removes everything in it")
	w.Session.Streams.In = strings.NewReader("local\n")
	w.Run("stack", "import", "--yes", "-").Want(t, 0)
	w.Terminal("n").Run("stack", "import", file).Want(t, 130, "Replace the state of stack local with "+file)
	if want := []string{"open moved local", "import local false into local", "open moved prod", "import local true into prod"}; !slices.Equal(w.State.Calls[:4], want) {
		t.Errorf("calls %q, want %q", w.State.Calls, want)
	}
}

func TestStackUnlock(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Run("stack", "unlock", "local", "--yes").Want(t, 1, "the stack does not exist")
	w.State.Present = true
	w.Run("stack", "unlock", "local").Want(t, 2, "use --yes")
	w.Terminal("no").Run("stack", "unlock", "local").Want(t, 130, "Only do this if no command is changing it.")
	w.Terminal("yes").Run("stack", "unlock", "local").Want(t, 0, "Stack local is not locked.")
	if want := []string{"unlock local"}; !slices.Equal(w.State.Calls, want) {
		t.Errorf("calls %q", w.State.Calls)
	}
}

func TestStackOfABackendThatDoesNotAnswer(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Fake.List = func(context.Context) ([]engine.StackInfo, error) {
		return []engine.StackInfo{{Name: "local", Unknown: errors.New("ask s3://states: no credentials")}}, nil
	}
	out := w.Run("stack", "ls").Want(t, 0, "warning: stack local is unknown: ask s3://states: no credentials").Out
	if !strings.Contains(out, "unknown") {
		t.Errorf("stack list:\n%s", out)
	}
}

func TestStackList(t *testing.T) {
	t.Parallel()
	w := clitest.NewWorld(t)
	w.Write("stacks/Pulumi.alpha.yaml", clitest.LocalSpec)
	w.Write("stacks/Pulumi.broken.yaml", "no: spec\n")
	w.Fake.List = func(context.Context) ([]engine.StackInfo, error) {
		return []engine.StackInfo{
			{Name: "gone", LastUpdate: clitest.Time, Resources: 12},
			{Name: "local", LastUpdate: clitest.Time, Resources: 12},
			{Name: "alpha", Resources: 1},
			{Name: "previewed", Resources: 0},
		}, nil
	}
	var got []stackcmd.StackView
	if err := json.Unmarshal([]byte(w.Run("stack", "ls", "-o", "json").Want(t, 0).Out), &got); err != nil {
		t.Fatal(err)
	}
	updated := clitest.Time
	want := []stackcmd.StackView{
		{Name: "alpha", Provider: "local", State: "not created", Nodes: 8, Spec: "ok"},
		{Name: "broken", State: "not created", Spec: "invalid"},
		{Name: "gone", State: "created", Updated: &updated, Spec: "missing"},
		{Name: "local", Provider: "local", State: "created", Nodes: 8, Updated: &updated, Spec: "ok", Selected: true},
	}
	if d := cmp.Diff(want, got); d != "" {
		t.Error(d)
	}
}
