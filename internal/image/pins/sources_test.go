package pins

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"devctl/api"
	"devctl/images"
)

func writeFile(t *testing.T, dir, name, text string) {
	t.Helper()
	file := filepath.Join(dir, name)
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// deployed returns the service web with the image that a chooser gives it.
func deployed(t *testing.T, c Chooser, dir, dockerfile string) api.Service {
	t.Helper()
	source := images.Service{Build: &images.Build{Context: dir, Inline: dockerfile}}
	if err := c.Choose(t.Context(), api.Service{Name: "web"}, &source); err != nil {
		t.Fatal(err)
	}
	return api.Service{Name: "web", Image: source.Ref, Origin: source.Origin}
}

func TestOnlyWhatTheBuildReadsCounts(t *testing.T) {
	t.Parallel()
	const app = "README.md go.mod go.sum src/a/main.go src/b.go stacks/stack.go"
	files := strings.Fields(app + " Pulumi.yaml compose.prod.yaml stacks/Pulumi.prod.yaml")
	for instructions, want := range map[string]string{
		"COPY . .":                              app,
		"COPY go.* ./src/a/ /app/":              "go.mod go.sum src/a/main.go",
		`add --chown=1 ["/src", "/app"]`:        "src/a/main.go src/b.go",
		"COPY s*/*.go /":                        "src/b.go stacks/stack.go",
		"COPY src/${PART}/x /":                  "src/a/main.go src/b.go",
		"COPY --parents **/main.go /":           app,
		"COPY link/b.go /":                      app,
		"COPY . .\nCOPY compose.prod.yaml /":    app + " compose.prod.yaml",
		"COPY stacks /":                         "stacks/stack.go stacks/Pulumi.prod.yaml",
		"COPY go.mod /\nRUN --mount=target=/ x": app,
		"COPY go.mod /\nONBUILD COPY src /":     app,
		"COPY go.mod /\nCOPY <<A /a\nsrc\nA":    "go.mod",
		"USER 1":                                app,
		"RUN --mount=type=cache,target=/c --mount=type=bind,source=go.sum,target=/s x":  "go.sum",
		"COPY go.mod /\nFROM scratch\nCOPY go.sum /\nFROM scratch\nCOPY --from=0 src /": "go.mod",
	} {
		dir := t.TempDir()
		for _, name := range files {
			writeFile(t, dir, name, "old")
		}
		if err := os.Symlink("src", filepath.Join(dir, "link")); err != nil {
			t.Fatal(err)
		}
		image := func() string { return deployed(t, Chooser{}, dir, "FROM scratch\n"+instructions).Image }
		var got []string
		change := func(name, text string) {
			before := image()
			if writeFile(t, dir, name, text); image() != before {
				got = append(got, name)
			}
		}
		for _, name := range files {
			change(name, "new")
		}
		change("preview.md", "")
		change("preview.md", "### devctl preview of stack `prod` (aws)")
		for _, name := range []string{"plan.json", "tfplan", "src/prod.out"} {
			change(name, "{\n  \"format\": \"devctl-plan\",")
		}
		if !slices.Equal(got, strings.Fields(want)) {
			t.Errorf("%q: a new image comes from %q, want %q", instructions, got, want)
		}
	}
}

// TestImageKeepsItsName starts with an image that is not named after its sources, as after a promotion.
func TestImageKeepsItsName(t *testing.T) {
	t.Parallel()
	const dockerfile = "FROM base\nCOPY app /"
	dir := t.TempDir()
	writeFile(t, dir, "app", "1")
	writeFile(t, dir, "notes", "1")
	image := images.ServiceRef("web", "0123456789ab")
	base := api.Pin{Name: "base", ID: "sha256:1", Manifest: "sha256:2"}
	running := api.Service{Name: "web", Origin: &api.Origin{Bases: []api.Pin{base}}}
	running = deployed(t, Chooser{Running: []api.Service{running}}, dir, dockerfile)
	running.Image = image
	for _, step := range []struct {
		file, text string
		stays      bool
	}{{"preview.md", "", true}, {"notes", "2", true}, {"app", "2", false}} {
		writeFile(t, dir, step.file, step.text)
		running = deployed(t, Chooser{Running: []api.Service{running}}, dir, dockerfile)
		if (running.Image == image) != step.stays {
			t.Errorf("after a change of %s, %s became %s", step.file, image, running.Image)
		}
	}
}

func TestPromotedImages(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	web := deployed(t, Chooser{}, dir, "FROM scratch")
	pinned := func(service, name, ref string) api.Service {
		return api.Service{Name: service, Image: ref, Origin: &api.Origin{Image: &api.Pin{Name: name, ID: ref}}}
	}
	build := func(text string) images.Service {
		return images.Service{Build: &images.Build{Context: dir, Inline: text}}
	}
	for _, tc := range []struct {
		service     string
		source      images.Service
		image, says string
	}{
		{"web", build("FROM scratch"), web.Image, ""},
		{"web", build("FROM other"), web.Image, "from other files"},
		{"cron", build("FROM scratch"), web.Image, ""},
		{"cron", build("FROM other"), "", "has built no image for service cron"},
		{"db", images.Service{From: "db:16"}, "theirs", ""},
		{"db", images.Service{From: "db:17"}, "ours", "does not run db:17"},
	} {
		from := &Tested{"staging", []api.Service{web, pinned("db", "db:16", "theirs")}}
		c := Chooser{From: from, Running: []api.Service{pinned("db", "db:17", "ours")}}
		err := c.Choose(t.Context(), api.Service{Name: tc.service}, &tc.source)
		said := strings.Join(c.Warnings, " ")
		if err != nil {
			said = err.Error()
		}
		if tc.source.Ref != tc.image || !strings.Contains(said, tc.says) || (said == "") != (tc.says == "") {
			t.Errorf("%s gets %q with %q, want %q with %q", tc.service, tc.source.Ref, said, tc.image, tc.says)
		}
	}
}

func TestFlawsOfSources(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, dir, "public/logo.png", "version https://git-lfs.github.com/spec/v1\noid sha256:0\nsize 9\n")
	writeFile(t, dir, "bin/start.sh", "#!/bin/sh\r\nexec app\r\n")
	choose := func(c *Chooser, copied string) error {
		build := &images.Build{Context: dir, Inline: "FROM scratch\nCOPY " + copied + " /"}
		return c.Choose(t.Context(), api.Service{Name: "web"}, &images.Service{Build: build})
	}
	type unasked struct{ Store }
	online := &Chooser{Store: unasked{}}
	offline := &Chooser{}
	const pointer = "a pointer of Git LFS in place of public/logo.png: run `git lfs pull`"

	for _, err := range []error{choose(online, "public"), online.CheckCopies("web", []images.Copy{{Source: dir + "/public"}})} {
		if err == nil || !strings.Contains(err.Error(), pointer) {
			t.Errorf("got %v, want %q", err, pointer)
		}
	}
	if err := choose(offline, "public"); err != nil || !strings.Contains(strings.Join(offline.Warnings, ""), pointer) {
		t.Errorf("an offline preview: %v, %q", err, offline.Warnings)
	}
	if err := choose(online, "bin"); err != nil || !strings.Contains(strings.Join(online.Warnings, ""), "bin/start.sh with Windows line endings") {
		t.Errorf("a build that copies no pointer, but a script: %v, %q", err, online.Warnings)
	}
}
