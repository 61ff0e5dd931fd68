package configcmd_test

import (
	"testing"

	"devctl/internal/cli/clitest"
	"devctl/test/program"
)

func TestCheckAndDeployAgreeOnUnfetchedFiles(t *testing.T) {
	t.Parallel()
	mount := func(extension string) string {
		return `{image: "web:1", volumes: [{type: bind, source: ./site, target: /site, read_only: true, x-devctl: ` + extension + `}]}`
	}
	const both = "{exclude: [./theme/, art/logo.png]}"
	for name, tc := range map[string]struct {
		services, refusal string
		deployCode        int
	}{
		"a submodule":  {`web: {image: "web:1", volumes: ["./site:/site:ro"]}`, "add `x-devctl: {exclude: [\"theme\"]}` to the mount", 1},
		"a pointer":    {"web: " + mount("{exclude: [theme]}"), `{exclude: ["art/logo.png"]}`, 1},
		"excluded":     {"web: " + mount(both), "", 0},
		"a build":      {"web: {build: ./site}", "service web is built with the empty submodule theme", 1},
		"outside":      {"web: " + mount("{exclude: [../theme]}"), "with paths inside ./site", 2},
		"a wrong key":  {"web: " + mount("{ignore: [theme]}"), "must be like {exclude: [themes/old]}", 2},
		"two services": {"a: " + mount(both) + ", b: " + mount("{}"), "excludes other paths from ./site than service a", 2},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w, _ := clitest.WithServices(t)
			w.DeployFile(`services: {web: {image: "web:1"}}`)
			w.Write("stacks/site/Dockerfile", "FROM scratch\nCOPY . /site\n")
			w.Write("stacks/site/art/logo.png", "version https://git-lfs.github.com/spec/v1\n")
			w.Write("stacks/team.yaml", "services: {"+tc.services+"}")
			program.Must(t, "sh", "-ec", `cd "$0/stacks"; git init -q; mkdir site/theme; touch .gitmodules; git add site
				git update-index --add --cacheinfo 160000,1111111111111111111111111111111111111111,site/theme
				echo '*.png filter=lfs' >.gitattributes`, w.Dir)

			if tc.refusal == "" {
				w.Run("config", "check").Want(t, 0)
				w.Run("deploy").Want(t, 0)
				return
			}
			w.Run("config", "check").Want(t, 2, tc.refusal)
			w.Run("deploy").Want(t, tc.deployCode, tc.refusal)
		})
	}
}
