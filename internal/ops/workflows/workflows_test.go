package workflows

import (
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"devctl/stacks"
	"devctl/test/program"
)

func config(system System, provider, backend string) Config {
	spec := func(name string) *stacks.Spec {
		return &stacks.Spec{Stack: name, Provider: provider, State: stacks.State{Backend: backend}}
	}
	return Config{System: system, Staging: spec("staging"), Production: spec("prod"), Branch: "main", Project: "my app"}
}

func TestFilesAreValid(t *testing.T) {
	t.Parallel()
	for _, c := range [][2]string{
		{"local", ""}, {"aws", "s3://state"}, {"digitalocean", "s3://state"},
		{"digitalocean", "s3://state?endpoint=https://fra1.digitaloceanspaces.com"},
	} {
		checkFiles(t, config(GitHub, c[0], c[1]))
	}
}

func TestFilesOfAnApp(t *testing.T) {
	t.Parallel()
	c := config(GitHub, "", "")
	c.App = "wiki"
	checkFiles(t, c)
	for _, c.System = range []System{GitHub, GitLab} {
		for _, f := range c.Files() {
			if found := regexp.MustCompile(`(?m)(run:|^ *-|^) +devctl (up|roll|preview)\b|DEVCTL_PASSPHRASE`).FindString(f.Text); found != "" {
				t.Errorf("%s has %q, but an app has no state", f.Path, found)
			}
		}
	}
}

// checkFiles checks the syntax of a config's files, for both systems.
func checkFiles(t *testing.T, c Config) {
	t.Helper()
	r := Repository{Top: t.TempDir()}
	program.Must(t, "git", "init", r.Top)
	if _, _, err := r.Write(c, false); err != nil {
		t.Fatal(err)
	}
	lint(t, r.Top)
	var jobs map[string]struct {
		Before []string `yaml:"before_script"`
		Script []string
	}
	c.System = GitLab
	if err := yaml.Unmarshal([]byte(c.Files()[0].Text), &jobs); err != nil {
		t.Fatal(err)
	}
	for _, job := range jobs {
		program.Must(t, "bash", "-n", "-c", strings.Join(append(job.Before, job.Script...), "\n"))
	}
}

func TestOwnWorkflowsAreValid(t *testing.T) {
	t.Parallel()
	lint(t, "../../../.github/workflows", "test.yml", "release.yml")
}

func lint(t *testing.T, dir string, files ...string) {
	t.Helper()
	const newerThanLinter = `unexpected key "queue" for "concurrency"` // https://github.com/rhysd/actionlint/issues/657
	flags := []string{"-shellcheck=", "-pyflakes=", "-ignore", newerThanLinter}
	cmd := exec.Command(program.Built(t, "actionlint"), append(flags, files...)...)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("actionlint: %v\n%s", err, out)
	}
}

// TestPullRequestsGetLittle checks the workflows that a pull request can start.
func TestPullRequestsGetLittle(t *testing.T) {
	t.Parallel()
	const ownBranch = "head.repo.full_name == github.repository"
	c := config(GitHub, "aws", "s3://state")
	for _, name := range []string{"pull-request.yml", "close.yml"} {
		text := c.render(name)
		if strings.Contains(text, "write") || strings.Contains(text, "pull_request_target") {
			t.Errorf("%s may write", name)
		}
		for _, job := range regexp.MustCompile(`(?m)^  \w+:$`).Split(text, -1) {
			secrets := regexp.MustCompile(`secrets\.\w+`).FindAllString(job, -1)
			allowed := strings.Contains(job, ownBranch) && slices.Equal(secrets, []string{"secrets.DEVCTL_STAGING_ACCESS"})
			if len(secrets) > 0 && !allowed {
				t.Errorf("a job of %s gets %q", name, secrets)
			}
		}
	}
	if strings.Contains(c.render("comment.yml"), "checkout") {
		t.Error("the job that may write gets code")
	}
}

func TestScriptsHaveNoExpressions(t *testing.T) {
	t.Parallel()
	for _, f := range config(GitHub, "aws", "").Files()[2:] {
		var workflow struct {
			Jobs map[string]struct{ Steps []struct{ Run string } }
		}
		if err := yaml.Unmarshal([]byte(f.Text), &workflow); err != nil {
			t.Fatal(err)
		}
		for name, job := range workflow.Jobs {
			for _, step := range job.Steps {
				if strings.Contains(step.Run, "${{") {
					t.Errorf("%s, job %s: the value of an expression could run commands", f.Path, name)
				}
			}
		}
	}
}

func TestJobsForARM(t *testing.T) {
	t.Parallel()
	c := config(GitHub, "servers", "s3://state")
	installs := func(f File) bool { return strings.Contains(f.Text, "qemu-user-static") }
	if slices.ContainsFunc(c.Files(), installs) {
		t.Error("the jobs for amd64 install an emulator")
	}
	c.Production.Architecture = "arm64"
	if !slices.ContainsFunc(c.Files(), installs) {
		t.Error("the jobs for arm64 install no emulator")
	}
	checkFiles(t, c)
}
