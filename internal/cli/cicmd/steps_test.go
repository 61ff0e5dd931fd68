package cicmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/test/program"
)

// teamPlan answers for a private repository on GitHub's plan Team, and notes each change.
const teamPlan = `#!/bin/sh
shift 3
case "$*" in
*reviewers*) echo "gh: the billing plan lacks this rule (HTTP 422)" >&2; exit 1 ;;
*" -X "*) echo "$*" >>"$0.log" ;;
user*) echo 7 ;;
*/environments*) echo "$ENVIRONMENTS" ;;
*) echo "${ALLOWED:-false}" ;;
esac
`

// onTwoClouds returns a project with staging on DigitalOcean and production on AWS.
func onTwoClouds(t *testing.T) (w *clitest.World, read func(file string) string) {
	w = clitest.NewWorld(t)
	w.Write("tools/gh", teamPlan)
	w.Write("tools/gh.log", "")
	program.Must(t, "chmod", "+x", w.Dir+"/tools/gh")
	t.Setenv("PATH", w.Dir+"/tools:"+os.Getenv("PATH"))
	program.Must(t, "git", "init", w.Dir)
	program.Must(t, "git", "-C", w.Dir, "remote", "add", "origin", "git@github.com:example/shop.git")
	w.Write("compose.yaml", "services: {web: {image: web}}")
	w.Run("init", "laptop").Want(t, 0)
	w.Run("stack", "init", "staging", "--from", "digitalocean", "--state", "shop-state").Want(t, 0)
	w.Run("stack", "init", "prod", "--from", "aws", "--state", "shop-state").Want(t, 0)
	return w, func(file string) string { return program.Must(t, "cat", filepath.Join(w.Dir, file)) }
}

func TestSteps(t *testing.T) {
	w, read := onTwoClouds(t)
	w.Write(".gitignore", ".env.prod\n")
	w.Write(".env.prod", "COLOUR=red")
	clitest.Golden(t, "github.txt", w.Run("ci", "init", "github", "--force").Want(t, 0).Out)
	clitest.WantWords(t, read(".github/workflows/devctl-deploy.yml"), "secrets.SPACES_ACCESS_KEY_ID", "role-to-assume")
	clitest.WantWords(t, read(".env.staging"), "# Plain variables")
	clitest.WantWords(t, read(".env.prod"), "COLOUR=red")

	program.Must(t, "git", "-C", w.Dir, "remote", "set-url", "origin", "git@git.example.com:team/shop.git")
	clitest.Golden(t, "gitlab.txt", w.Run("ci", "init", "gitlab").Want(t, 0).Out)
}

func TestSettingsOnGitHub(t *testing.T) {
	w, read := onTwoClouds(t)
	const stacks, production = `Create the environment "stacks"`, `Create the environment "production"`
	w.Run("ci", "init", "github").Want(t, 0)
	clitest.WantWords(t, w.Terminal("no").Run("ci", "init", "github").Want(t, 0, "Make these changes?").Out, stacks)
	if got := read("tools/gh.log"); got != "" {
		t.Fatalf("without a yes, it sent %s", got)
	}

	left := w.Run("ci", "init", "github", "--yes").Want(t, 0, `cannot create the environment "production"`, "billing").Out
	if strings.Contains(left, stacks) || strings.Contains(left, "allow GitHub") || !strings.Contains(left, production) {
		t.Errorf("only the refused change must be left:\n%s", left)
	}
	sent := read("tools/gh.log")
	clitest.Golden(t, "requests.txt", sent+"\n")

	t.Setenv("ENVIRONMENTS", "Stacks\nproduction")
	t.Setenv("ALLOWED", "true")
	w.Run("ci", "init", "github", "--yes").Want(t, 0)
	if got := read("tools/gh.log"); got != sent {
		t.Errorf("it changed settings that exist:\n%s", got)
	}
}
