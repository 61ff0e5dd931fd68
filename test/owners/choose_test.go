package main

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestChoice(t *testing.T) {
	t.Parallel()
	p := must(root.project())
	for _, c := range []struct{ files, plan, areas string }{
		{"README.md docs/guides/services.md", "", ""},
		{"docs/start.md", "e2e Tutorial", "services"},
		{"internal/postgres/pgbackrest/a.go", "packages devctl/internal/postgres/pgbackrest; e2e PostgresBackups", "postgres"},
		{"internal/postgres/a_test.go internal/postgres/testdata/a/b", "packages devctl/internal/postgres", "postgres"},
		{"internal/console/web/static/a.js", "e2e Console", "monitoring"},
		{"internal/ops/unknown/a.go", "", ""},
		{"test/e2e/valkey_test.go", "e2e Valkey", "redis"},
		{"test/e2e/a_helper_test.go", "e2e FromNothingToDestroyed", "rest"},
		{"test/rehearsal/kernel_test.go", "", ""},
		{"test/rehearsal/servers_a_test.go", "rehearsal " + chains, "clouds"},
		{"go.mod Makefile", "e2e Dist OlderRelease RecoverOldBackups Upgrade; steps upgrade", "upgrade release"},
		{
			"internal/kinds/maintenance/patching/a.go",
			"packages devctl/internal/controller devctl/internal/kinds/maintenance/patching; " +
				"steps keepalived reboot replace-3 updates",
			"faults",
		},
		{ // the whole chains have the steps
			"internal/ops/statecopy/a.go test/rehearsal/servers_test.go",
			"packages devctl/internal/ops/statecopy; rehearsal " + chains, "clouds",
		},
	} {
		choices := p.ofChanges(strings.Fields(c.files))
		var plan strings.Builder
		p.writePlan(&plan, choices...)
		if got := strings.ReplaceAll(strings.TrimSpace(plan.String()), "\n", "; "); got != c.plan {
			t.Errorf("%s: the plan is %q, want %q", c.files, got, c.plan)
		}
		if got := strings.Join(chosenAreas(choices), " "); got != c.areas {
			t.Errorf("%s: the areas are %q, want %q", c.files, got, c.areas)
		}
	}
}

func (c checkout) write(t *testing.T, file, text string) {
	file = filepath.Join(string(c), file)
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, []byte(text), 0o600)); err != nil {
		t.Fatal(err)
	}
}

func (c checkout) commit() {
	must(c.git("add", "--all"))
	must(c.git("-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "--no-gpg-sign", "--message=a"))
}

func TestChangesOfABranch(t *testing.T) {
	t.Parallel()
	c := checkout(t.TempDir())
	must(c.git("init", "--initial-branch=main"))
	c.write(t, "test/e2e/a_test.go", "func TestLogin(t *testing.T) {}\nfunc TestDist(t *testing.T) {}\n")
	c.write(t, "internal/release/moved.go", "moved")
	c.write(t, "internal/pki/a_test.go", "")
	c.commit()
	must(c.git("branch", "feature"))
	c.write(t, "api/only_on_main.go", "")
	c.commit()
	must(c.git("switch", "feature"))
	must(c.git("mv", "internal/release/moved.go", "NOTES.md"))
	c.commit()
	c.write(t, "internal/pki/a_test.go", "not committed")
	c.write(t, "internal/kinds/web/login/new.go", "")
	c.write(t, "internal/kinds/web/login/new_test.go", "")

	var reasons strings.Builder
	for args, want := range map[string]string{
		"changed main":         "packages devctl/internal/kinds/web/login devctl/internal/pki\ne2e Dist Login\n",
		"changed main release": "e2e Dist\n",
		"changed-areas main":   `["security","release"]` + "\n",
		"area security":        "packages devctl/internal/kinds/web/login devctl/internal/pki\ne2e Login\n",
		"pages TestTutorial":   "docs/start.md\n",
	} {
		var out strings.Builder
		if err := run(c, strings.Fields(args), &out, &reasons); err != nil || out.String() != want {
			t.Errorf("%s prints %q, want %q: %v", args, out.String(), want, err)
		}
	}
	const want = `Changed files since main: 5
the manual has changed:
  the quick tests are enough
internal/kinds/web/login has changed:
  the long tests of internal/kinds/web/login
  TestLogin
the tests of internal/pki have changed:
  the long tests of internal/pki
internal/release has changed:
  TestDist
`
	if !strings.Contains(reasons.String(), want) {
		t.Errorf("the reasons are:\n%s\nwant:\n%s", &reasons, want)
	}
	for args, want := range map[string]string{"changed nothing": "BASE=", "changed main redsi": "unknown area", "": "usage"} {
		if err := run(c, strings.Fields(args), io.Discard, io.Discard); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q fails with %v, want %q", args, err, want)
		}
	}
}
