package commands_test

import (
	"net/http"
	"strings"
	"testing"

	"devctl/api"
	"devctl/internal/cli/clitest"
)

func TestRunOfARunningTask(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Cluster.Refuse = &api.Error{Status: http.StatusConflict, Message: "often runs already, on worker-1"}
	w.Run("run", "often").Want(t, 1, "often runs already", "next: devctl logs often -f follows that run\n")
}

func TestNotesAreNotCountedAsProblems(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Write("stacks/team.yaml", "services: {web: {image: web, privileged: true, user: $ABSENT}}")
	w.Run("deploy").Want(t, 2, "1 problem in the spec", "\nnote: ", "the variable ABSENT is not set")
}

func TestChangeOfASecretPrintsOnlyItsRow(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.Environ["DEVCTL_PASSPHRASE"] = "of the team"
	secrets := func(args ...string) string {
		w.Session.Streams.In = strings.NewReader(clitest.SecretValue)
		return w.Run(append([]string{"secrets"}, args...)...).Want(t, 0).Out
	}
	for _, key := range []string{"STRIPE_KEY", "haproxy-stats"} {
		if out := secrets("set", key); strings.Count(out, "\n") != 2 || !strings.Contains(out, key) {
			t.Errorf("set %s printed:\n%s", key, out)
		}
	}
	if out := secrets("set", "STRIPE_KEY", "-o", "json"); !strings.Contains(out, "haproxy-stats") {
		t.Errorf("scripts no longer get all secrets:\n%s", out)
	}
	if out := secrets("delete", "STRIPE_KEY"); out != "" {
		t.Errorf("delete printed:\n%s", out)
	}
}

func TestImportNamesTheLineWithoutQuotes(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	for text, line := range map[string]string{
		"A='pa$word'\nB=pa$word\nC=1":          "line 2 ",
		"# $word\nA='a\n$word'\nB=\"${word}\"": "line 4 ",
		"words=1\nA=$words\nB=$word":           "line 3 ",
		"A=1\nB=\"a\n$word\nb\"\nC=1":          "line 2 ",
	} {
		w.Session.Streams.In = strings.NewReader(text)
		w.Run("secrets", "import").Want(t, 2, line)
	}
}
