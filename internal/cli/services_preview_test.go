package cli

import (
	"os"
	"testing"

	"devctl/api"
	"devctl/images"
	"devctl/internal/cli/clitest"
	"devctl/stacks"
	"devctl/test/size"
)

func TestOfflinePreviewOfServices(t *testing.T) {
	size.Long(t, "it runs the engine many times")
	t.Parallel()
	spec := clitest.ExampleSpecs["local"]
	w := paperWorld(t, "local", spec+"  devctl:services: [team.yaml]\n", upOnPaper(t, "local", spec))
	other, _ := clitest.WithServices(t)
	w.Fake.ImageStore = other.Fake.ImageStore
	w.Fake.Environ = func() []string { return []string{"TOKEN=first-token"} }
	w.DeployFile("services: {web: {image: web, command: [app, $TOKEN], environment: {COLOUR: green}}}")
	w.Fake.ImageStore, w.Fake.Dial = nil, nil
	w.Write("stacks/team.yaml", "services: {web: {image: web, command: [app], environment: {COLOUR: blue}}}")
	clitest.WantWords(t, w.Run("preview", "--offline", "--verbose").Want(t, 0).Out,
		"-COLOUR=green +COLOUR=blue", "command [app, [secret]] → [app]", "since the last deployment from this machine")

	// Without the services, it still compares the rest.
	base := t.TempDir()
	w.Write("stacks/team.yaml", "services: {web: {image: web, scale: '${COUNT:?}'}}")
	if err := os.CopyFS(base, os.DirFS(w.Dir)); err != nil {
		t.Fatal(err)
	}
	w.Write("stacks/Pulumi.local.yaml", spec+"  devctl:services: [team.yaml]\n  devctl:backups: {keep: 3}\n")
	for _, args := range [][]string{{"preview", "--offline"}, {"preview", "--against", base}} {
		clitest.WantWords(t, w.Run(args...).Want(t, 0).Out, "What changes in your services", "Not compared: your services", "backups.keep")
	}
}

// TestPreviewAgainstFewerImages adds the first database. Local nodes only get its image when they are replaced.
func TestPreviewAgainstFewerImages(t *testing.T) {
	size.Long(t, "it runs the engine several times")
	t.Parallel()
	text, home := clitest.ExampleSpecs["local"]+"  devctl:services: [team.yaml]\n", t.TempDir()
	base, w := paperWorld(t, "local", text, home), paperWorld(t, "local", text, home)
	base.Write("stacks/team.yaml", "services: {web: {image: web}}")
	w.Write("stacks/team.yaml", "services: {web: {image: web, x-devctl: {postgres: main}}}")
	w.Fake.Images = func() (*images.Set, error) {
		spec := stacks.Spec{Composed: []api.Service{{Postgres: "main"}}}
		return spec.Images(clitest.PaperImages())
	}
	clitest.WantWords(t, w.Run("preview", "--against", base.Dir).Want(t, 0).Out, "replaced one by one")
}
