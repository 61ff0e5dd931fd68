package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/api"
	"devctl/internal/image/registry/registrytest"
)

func TestPull(t *testing.T) {
	t.Parallel()
	address, _ := registrytest.Start(t)
	tag := address + "/db:17"
	w, _ := withPackages(t)
	w.deps.newest, w.deps.environ = fakeReleases{}, func() []string { return nil }
	w.write("stacks/Pulumi.local.yaml", localSpec+"  devctl:services: [team.yaml]\n")
	w.write("stacks/web/Dockerfile", "FROM "+tag)
	registrytest.Push(t, tag, "first")
	w.deployFile("services: {db: {image: '" + tag + "'}, web: {build: web}}")

	for _, command := range []string{"deploy", "up --yes"} {
		w.run("outdated", "--detailed-exitcode").want(t, 0)
		before := w.cluster.desired.Services
		registrytest.Push(t, tag, command)
		w.run(strings.Fields(command)...).want(t, 0)
		if d := cmp.Diff(before, w.cluster.desired.Services); d != "" {
			t.Errorf("%s changed the services:\n%s", command, d)
		}
		wantWords(t, w.run("outdated", "--detailed-exitcode").want(t, 2, "devctl deploy --pull").out, "db "+tag, "web "+tag)
		wantWords(t, w.run("deploy", "--preview").want(t, 0).out, "No changes")
		shown := w.run("preview", "--pull").want(t, 0).out
		w.run(strings.Fields(command+" --pull")...).want(t, 0)
		for i, s := range w.cluster.desired.Services {
			if wantWords(t, shown, s.Image); s.Image == before[i].Image {
				t.Errorf("%s --pull kept %s", command, s.Image)
			}
		}
	}
	w.run("preview", "--pull", "--offline").want(t, 2, "--pull asks registries")
	w.cluster.viewer = true
	w.run("outdated").want(t, 0, "The images of your services were not checked")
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
			w, _ := withServices(t)
			w.write("stacks/app.ini", "colour=green")
			w.write("stacks/start", "#!/bin/sh")
			for name, mode := range map[string]os.FileMode{"app.ini": 0o666, "start": 0o777, "web/Dockerfile": 0o666} {
				if err := os.Chmod(filepath.Join(w.dir, "stacks", name), mode&^umask); err != nil {
					t.Fatal(err)
				}
			}
			w.cluster.desired = running
			if w.deployFile(file); running == nil {
				running = w.cluster.desired
			}
			if d := cmp.Diff(running.Services, w.cluster.desired.Services); d != "" {
				t.Errorf("umask %03o after %03o:\n%s", umask, umasks[0], d)
			}
		}
	}
}
