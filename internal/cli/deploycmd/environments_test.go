package deploycmd_test

import (
	"strings"
	"testing"

	"devctl/internal/cli/clitest"
)

func TestEnvironmentMistakes(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(clitest.TeamFile)
	for line, want := range map[string]string{
		"deploy --as=":               "--as", // an unset variable must not deploy the stack itself
		"deploy --as PR/12":          "is not a name for an environment",
		"deploy --for 1h":            "--for only works with --as",
		"deploy --as pr1 --for 721h": "use 1s to 720h",
		"deploy --as pr1 web":        "takes no names",
		"deploy --as pr1 -o json":    "only works with --preview",
		"env delete pr1":             "needs confirmation",
		"env delete * --yes":         "is not a name for an environment",
	} {
		w.Run(strings.Fields(line)...).Want(t, 2, want)
	}
	w.Run("deploy", "--as", "pr1").Want(t, 1, "there is no such path")
}

func TestPreviewOfEnvironment(t *testing.T) {
	t.Parallel()
	w, _ := clitest.WithServices(t)
	w.DeployFile(`services:
  web: {image: "store:1", expose: [80], x-devctl: {host: shop.test}}
  seed: {image: "store:1", x-devctl: {seed: true}}
  remind: {image: "store:1", x-devctl: {schedule: "0 3 * * *"}}
`)
	r := w.Run("deploy", "--as", "pr1", "--preview").Want(t, 0, "does not run remind")
	clitest.WantWords(t, r.Out, "+ pr1-seed: new service, image store:1, runs once", "host pr1.shop.test")
}
