package upcmd_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/cli/clitest"
	"devctl/internal/image/registry/registrytest"
)

func TestPull(t *testing.T) {
	t.Parallel()
	address, _ := registrytest.Start(t)
	tag := address + "/db:17"
	w, _ := withPackages(t)
	w.Session.Newest, w.Fake.Environ = fakeReleases{}, func() []string { return nil }
	w.Write("stacks/Pulumi.local.yaml", clitest.LocalSpec+"  devctl:services: [team.yaml]\n")
	w.Write("stacks/web/Dockerfile", "FROM "+tag)
	registrytest.Push(t, tag, "first")
	w.DeployFile("services: {db: {image: '" + tag + "'}, web: {build: web}}")

	for _, command := range []string{"deploy", "up --yes"} {
		w.Run("outdated", "--detailed-exitcode").Want(t, 0)
		before := w.Cluster.Desired.Services
		registrytest.Push(t, tag, command)
		w.Run(strings.Fields(command)...).Want(t, 0)
		if d := cmp.Diff(before, w.Cluster.Desired.Services); d != "" {
			t.Errorf("%s changed the services:\n%s", command, d)
		}
		clitest.WantWords(t, w.Run("outdated", "--detailed-exitcode").Want(t, 2, "devctl deploy --pull").Out, "db "+tag, "web "+tag)
		clitest.WantWords(t, w.Run("deploy", "--preview").Want(t, 0).Out, "No changes")
		shown := w.Run("preview", "--pull", "--verbose").Want(t, 0).Out
		w.Run(strings.Fields(command+" --pull")...).Want(t, 0)
		for i, s := range w.Cluster.Desired.Services {
			if clitest.WantWords(t, shown, s.Image); s.Image == before[i].Image {
				t.Errorf("%s --pull kept %s", command, s.Image)
			}
		}
	}
	w.Run("preview", "--pull", "--offline").Want(t, 2, "--pull asks registries")
	w.Cluster.Viewer = true
	w.Run("outdated").Want(t, 0, "The images of your services were not checked")
}

// TestCheckoutsOfColleagues deploys the same files from other folders, with other umasks and without the images.
func TestCheckoutsOfColleagues(t *testing.T) {
	t.Parallel()
	const file = `services:
  web: {build: ./web, configs: [app], volumes: ["./start:/start:ro"]}
  db: {image: "store:1"}
configs: {app: {file: app.ini}}`
	for _, umasks := range [][]os.FileMode{{0o022, 0o002, 0o077}, {0o027, 0o022}} {
		var running *api.Deployment
		for _, umask := range umasks {
			w, _ := clitest.WithServices(t)
			w.Write("stacks/app.ini", "colour=green")
			w.Write("stacks/start", "#!/bin/sh")
			for name, mode := range map[string]os.FileMode{"app.ini": 0o666, "start": 0o777, "web/Dockerfile": 0o666} {
				if err := os.Chmod(filepath.Join(w.Dir, "stacks", name), mode&^umask); err != nil {
					t.Fatal(err)
				}
			}
			w.Cluster.Desired = running
			if w.DeployFile(file); running == nil {
				running = w.Cluster.Desired
			}
			if d := cmp.Diff(running.Services, w.Cluster.Desired.Services); d != "" {
				t.Errorf("umask %03o after %03o:\n%s", umask, umasks[0], d)
			}
		}
	}
}
