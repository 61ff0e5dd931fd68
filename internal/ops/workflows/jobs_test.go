package workflows

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"devctl"
	"devctl/api"
	"devctl/test/program"
)

type gitHubJob struct {
	Environment string
	Concurrency any
	Steps       []struct {
		Uses, Run string
		With      map[string]string
	}
}

type gitLabJob struct {
	Extends string
	Cache   any
	Before  []string `yaml:"before_script"`
	Script  []string
}

func decode[T any](t *testing.T, template string) (file T) {
	t.Helper()
	if err := yaml.Unmarshal([]byte(config(GitHub, "local", "").render(template)), &file); err != nil {
		t.Fatal(err)
	}
	return file
}

func gitHubJobs(t *testing.T, template string) map[string]gitHubJob {
	return decode[struct{ Jobs map[string]gitHubJob }](t, template).Jobs
}

func TestJobsWithSecretsRestoreNoCache(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"deploy.yml", "rollback.yml", "nightly.yml"} {
		for name, job := range gitHubJobs(t, file) {
			if job.Environment == "stacks" && job.Steps[1].With["fresh"] != "true" {
				t.Errorf("%s, job %s: it installs devctl with %+v", file, name, job.Steps[1])
			}
		}
	}
	for name, job := range decode[map[string]gitLabJob](t, "gitlab.yml") {
		caches, isList := job.Cache.([]any)
		if name == ".devctl-admin" && (!isList || len(caches) > 0) {
			t.Errorf("%s must have an empty list of caches, and has %v", name, job.Cache)
		}
		if job.Extends == ".devctl-admin" && job.Cache != nil {
			t.Errorf("%s has the cache %v", name, job.Cache)
		}
	}
}

// A runner may keep the checkout of an earlier job.
func TestGitLabAdminsIgnoreALeftCache(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	program.Must(t, "env", "MAKEFLAGS=", "bash", "-ec", smallSource, dir)
	const leaveCache = `mkdir .gitlab; echo "$0" >.gitlab/devctl-install
		bash .gitlab/devctl-install .devctl-cache
		echo 'echo changed' >.devctl-cache/bin/devctl
		docker() { :; }
	`
	before := strings.Join(decode[map[string]gitLabJob](t, "gitlab.yml")[".devctl-admin"].Before, "\n")
	out := program.Must(t, "env", "-C", dir, "CI_PROJECT_DIR="+dir+"/job", "DEVCTL_INSTALL_GIT=file://"+dir+"/source",
		"bash", "-ec", leaveCache+before+"\ndevctl", devctl.Installer)
	if !strings.HasSuffix(out, "devctl version 9.1.0") {
		t.Errorf("the job prints %q", out)
	}
}

func TestJobsOfProductionQueue(t *testing.T) {
	t.Parallel()
	for file, name := range map[string]string{"deploy.yml": "production", "rollback.yml": "rollback"} {
		got, _ := gitHubJobs(t, file)[name].Concurrency.(map[string]any)
		if got["group"] != "devctl-prod" || got["queue"] != "max" {
			t.Errorf("job %s has the concurrency %v", name, got)
		}
	}
}

func TestPullRequestsWarnOfTheAccess(t *testing.T) {
	t.Parallel()
	var script string
	for _, step := range gitHubJobs(t, "pull-request.yml")["environment"].Steps {
		if strings.Contains(step.Run, "::warning::") {
			script = step.Run
		}
	}
	for days, warns := range map[int]bool{13: true, 15: false} {
		file, _ := json.Marshal(api.AccessFile{Expires: time.Now().AddDate(0, 0, days)})
		step := exec.Command("env", "DEVCTL_ACCESS=-", "bash", "-ec", script)
		step.Stdin = strings.NewReader(string(file))
		out, err := step.CombinedOutput()
		if err != nil || strings.Contains(string(out), "::warning::") != warns {
			t.Errorf("with %d days left: %v, %s", days, err, out)
		}
	}
}

func TestNightlyRemindsOfTheAccess(t *testing.T) {
	t.Parallel()
	for _, script := range []string{
		gitHubJobs(t, "nightly.yml")["access"].Steps[0].Run,
		decode[map[string]gitLabJob](t, "gitlab.yml")["devctl-access"].Script[0],
	} {
		for days, reminds := range map[int]bool{-1: true, 13: true, 15: false} {
			file, _ := json.MarshalIndent(api.AccessFile{Expires: time.Now().AddDate(0, 0, days)}, "", "  ")
			out, err := exec.Command("env", "DEVCTL_STAGING_ACCESS="+string(file), "bash", "-ec", script).CombinedOutput()
			if (err != nil) != reminds || strings.Contains(string(out), "devctl access grant ci") != reminds {
				t.Errorf("with %d days left: %v, %s", days, err, out)
			}
		}
	}
}

func TestCommentReplacesOnlyItsOwn(t *testing.T) {
	t.Parallel()
	const gh = `#!/bin/sh
case "$*" in
*/pulls*) echo 12 ;;
*/12/comments*) echo "$COMMENTS" | jq "$5" ;;
*) echo "$*"; cat comment.md ;;
esac
`
	const (
		others = `{"id": 1, "user": {"login": "github-actions[bot]"}, "body": "Coverage"},
			{"id": 2, "user": {"login": "ann"}, "body": "<!-- devctl preview -->"}`
		own = `{"id": 3, "user": {"login": "github-actions[bot]"}, "body": "<!-- devctl preview --> old"}`
	)
	dir, script := t.TempDir(), gitHubJobs(t, "comment.yml")["comment"].Steps[1].Run
	if err := program.Write(filepath.Join(dir, "gh"), gh); err != nil {
		t.Fatal(err)
	}
	for comments, want := range map[string]string{
		others:             "pr comment 12 ",
		own + "," + others: "PATCH repos/team/shop/issues/comments/3 ",
	} {
		got := program.Must(t, "env", "-C", dir, "PATH="+dir+":"+os.Getenv("PATH"), "GH_REPO=team/shop",
			"COMMENTS=["+comments+"]", "bash", "-ec", script)
		if !strings.Contains(got, want) || !strings.Contains(got, "comment.md\n<!-- devctl preview -->") {
			t.Errorf("got %q, want %q and the marker", got, want)
		}
	}
}

func TestRemoteURL(t *testing.T) {
	t.Parallel()
	for url, want := range map[string]string{
		"git@github.com:team/shop.git":              "github.com team/shop",
		"https://me:token@github.com/team/shop.js/": "github.com team/shop.js",
		"ssh://git@example.com:2222/a/b/shop.git":   "example.com a/b/shop",
		"/srv/git/shop.git":                         "",
		"../team/shop":                              "",
	} {
		var got string
		if match := remoteURL.FindStringSubmatch(url); match != nil {
			got = match[1] + " " + match[2]
		}
		if got != want {
			t.Errorf("%s: got %q, want %q", url, got, want)
		}
	}
}

func TestOnlyARunByHandPassesTheGuards(t *testing.T) {
	t.Parallel()
	type workflow struct {
		On struct {
			ByHand struct {
				Inputs map[string]struct{ Type, Default string }
			} `yaml:"workflow_dispatch"`
		}
		Env map[string]string
	}
	for _, template := range []string{"deploy.yml", "app-deploy.yml"} {
		file := decode[workflow](t, template)
		for variable, name := range map[string]string{"DEVCTL_ALLOW_DATA_LOSS": "allow-data-loss", "DEVCTL_ALLOW_OLDER": "allow-older"} {
			input := file.On.ByHand.Inputs[name]
			wantType := map[string]string{"allow-data-loss": "string", "allow-older": "boolean"}[name]
			if input.Type != wantType || input.Default != "" || file.Env[variable] != "${{ inputs."+name+" }}" {
				t.Errorf("%s: %s is %q, from the input %+v", template, variable, file.Env[variable], input)
			}
		}
	}
}

func TestARollbackByHandNamesWhatMayGo(t *testing.T) {
	t.Parallel()
	type workflow struct {
		On struct {
			ByHand struct {
				Inputs map[string]struct{ Type, Default string }
			} `yaml:"workflow_dispatch"`
		}
		Jobs map[string]struct {
			Steps []struct{ Env map[string]string }
		}
	}
	for _, template := range []string{"rollback.yml", "app-rollback.yml"} {
		file := decode[workflow](t, template)
		input := file.On.ByHand.Inputs["allow-data-loss"]
		steps := file.Jobs["rollback"].Steps
		value := steps[len(steps)-1].Env["DEVCTL_ALLOW_DATA_LOSS"]
		if input.Type != "string" || input.Default != "" || value != "${{ inputs.allow-data-loss }}" {
			t.Errorf("%s: the variable is %q, from the input %+v", template, value, input)
		}
	}
}
