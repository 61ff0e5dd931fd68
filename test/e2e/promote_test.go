package e2e

import (
	"strings"
	"testing"

	"devctl/images"
)

// TestPromotion deploys the images of one stack on another, from a machine whose Docker lacks them.
func TestPromotion(t *testing.T) {
	t.Parallel()
	staging, prod := newStack(t, "e2etested", "198.18.46.0/24"), newStack(t, "e2epromoted", "198.18.47.0/24")
	staging.home = prod.home
	const dockerfile = "FROM scratch\nLABEL test=promotion\nCOPY app /app\nENTRYPOINT [\"/app\"]\n"
	forget := func() {
		filter := "--filter=reference=" + images.ServicesRepository + "promoted*"
		for name := range strings.FieldsSeq(docker(t, "images", "--format={{.Repository}}:{{.Tag}}", filter)) {
			docker(t, "rmi", name)
		}
	}
	defer forget()
	for _, s := range []*stack{staging, prod} {
		s.small(t)
		s.serve(t, "services: {promoted: {build: web, ports: ['80:8080'], environment: {COLOUR: "+s.name+"}}}")
		s.write(t, "stacks/web/Dockerfile", dockerfile)
	}
	prod.write(t, staging.specFile(), staging.read(t, staging.specFile()))
	imageID := func(s *stack) string {
		worker := node(t, s.status(t), "worker-1").ID
		return docker(t, "exec", worker, "podman", "ps", "--filter=name=promoted", "--format={{.ImageID}}")
	}
	promote := func(command ...string) {
		t.Helper()
		forget()
		prod.must(t, append(command, "--images-from", staging.name)...)
		if got, want := imageID(prod), imageID(staging); got != want || got == "" {
			t.Fatalf("after %q, production runs image %q, and staging %q", command, got, want)
		}
		waitForPage(t, "http://"+prod.endpoint(), "promoted-1 "+prod.name+"\n")
	}

	staging.must(t, "up", "--yes")
	prod.write(t, "stacks/web/Dockerfile", dockerfile+"COPY missing /\n") // a build would fail
	promote("up", "--yes")

	// Both stacks build the same sources, so two images have one name.
	for _, s := range []*stack{staging, prod} {
		forget()
		s.write(t, "stacks/web/Dockerfile", dockerfile+"ENV VERSION=2\n")
		s.must(t, "deploy")
	}
	forget()
	prod.must(t, "preview", "--images-from", staging.name, "--save-plan", "plan.json")
	promote("up", "--plan", "plan.json")

	before := prod.started(t)
	prod.write(t, "stacks/web/notes.txt", "The Dockerfile does not read this.")
	promote("deploy")
	prod.must(t, "preview", "--detailed-exitcode")
	prod.must(t, "deploy")
	sameProcesses(t, before, prod.started(t))
}
