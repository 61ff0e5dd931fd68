package workflows

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"devctl/test/program"
)

// Both servers write the requests that they open into $REQUESTS.
const (
	gitHubCLI  = "#!/bin/sh\ncase $2 in list) cat \"$REQUESTS\" ;; create) echo \"$*\" >>\"$REQUESTS\" ;; esac\n"
	gitLabHook = "#!/bin/sh\n[ \"$GIT_PUSH_OPTION_0\" != merge_request.create ] || echo \"$GIT_PUSH_OPTION_1\" >\"$REQUESTS\"\n"
)

// proposal returns the nightly script that follows `outdated --update`.
func proposal(t *testing.T, system System) string {
	var file struct {
		Jobs   map[string]struct{ Steps []struct{ Run string } }
		Update struct{ Script []string } `yaml:"devctl-update"`
	}
	text := config(system, "aws", "").render(map[System]string{GitHub: "nightly.yml", GitLab: "gitlab.yml"}[system])
	if err := yaml.Unmarshal([]byte(text), &file); err != nil {
		t.Fatal(err)
	}
	scripts := file.Update.Script
	for _, step := range file.Jobs["update"].Steps {
		scripts = append(scripts, step.Run)
	}
	for _, script := range scripts {
		if strings.Contains(script, " push ") {
			return script
		}
	}
	t.Fatal("no script pushes")
	return ""
}

func TestNightlyProposesUpdates(t *testing.T) {
	t.Parallel()
	for _, system := range []System{GitHub, GitLab} {
		dir, script := t.TempDir(), proposal(t, system)
		sh := func(script string) string {
			return program.Must(t, "env", "-C", dir, "PATH="+dir+":"+os.Getenv("PATH"), "REQUESTS="+dir+"/requests",
				"RUNNER_TEMP="+dir, "work="+dir, "CI_PROJECT_URL="+dir+"/origin", "DEVCTL_UPDATE_TOKEN=token", "bash", "-ec", script)
		}
		sh(`git init -q -b main origin.git; touch requests updates.md; cd origin.git
			git config receive.advertisePushOptions true; mkdir -p .git/hooks
			git -c user.name=test -c user.email=test@example.com commit -q --allow-empty -m first`)
		for file, text := range map[string]string{"gh": gitHubCLI, "origin.git/.git/hooks/post-receive": gitLabHook} {
			if err := program.Write(filepath.Join(dir, file), text); err != nil {
				t.Fatal(err)
			}
		}
		night := func(change string) (requests string) {
			sh("rm -rf job; git clone -q origin.git job; cd job; mkdir stacks; touch other\n" + change + "\n" + script)
			return sh("cat requests")
		}
		if got := night(""); got != "" {
			t.Errorf("%s without updates: %s", system, got)
		}
		for _, version := range []string{"one", "two"} {
			requests := night("echo " + version + " >stacks/Pulumi.prod.packages")
			got := sh("cd origin.git; git diff --name-only main devctl/updates; git show devctl/updates:stacks/Pulumi.prod.packages")
			if strings.Count(requests, "main") != 1 || got != "stacks/Pulumi.prod.packages\n"+version {
				t.Errorf("%s has the requests %q, and the branch has %q", system, requests, got)
			}
		}
	}
}
