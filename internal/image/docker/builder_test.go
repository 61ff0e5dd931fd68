package docker

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/moby/moby/api/types/container"
	"github.com/moby/moby/client"

	"devctl/images"
	"devctl/internal/base/downloads"
	"devctl/internal/clouds/localcloud/localcloudtest"
	"devctl/internal/image/dockerfile"
	"devctl/test/size"
)

// prepareBuild returns a build whose argument BASE is an image with a shell, and a name for its result.
func prepareBuild(t *testing.T, e *Engine) (b images.Build, ref string) {
	t.Helper()
	set, err := localcloudtest.Set()
	if err != nil {
		t.Fatal(err)
	}
	if err := e.BuildImages(t.Context(), set.Base, nil, func(string) {}); err != nil {
		t.Fatal(err)
	}
	t.Setenv("TMPDIR", t.TempDir())
	t.Setenv(downloads.Variable, "1")
	ref = images.ServiceRef("lcbuilder", strings.ToLower(rand.Text()))
	t.Cleanup(func() {
		if err := e.RemoveImages(context.Background(), ref); err != nil {
			t.Error(err)
		}
	})
	return images.Build{Context: t.TempDir(), Args: map[string]string{"BASE": set.Base.Ref}}, ref
}

// savedOutput returns the content of the file that the error of a build names.
func savedOutput(t *testing.T, failure error) string {
	t.Helper()
	_, file, _ := strings.Cut(fmt.Sprint(failure), "The whole output is in ")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v\n%v", failure, err)
	}
	return string(text)
}

func TestBuildWithBuildKit(t *testing.T) {
	size.Long(t, "it builds several images")
	e := connect(t)
	b, ref := prepareBuild(t, e)
	secret := filepath.Join(b.Context, "npm, rc")
	for _, file := range []string{secret, filepath.Join(b.Context, "run")} {
		if err := os.WriteFile(file, []byte("token=hunter2-of-a-file\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	b.Args["KEY"], b.Hidden = "hunter2-of-an-argument", []string{secret}
	b.Secrets = map[string]images.BuildSecret{
		"a": {File: secret},
		"b": {Read: func() (string, error) { return "hunter2", nil }},
	}
	b.Inline = `# syntax=docker/dockerfile:1
ARG BASE
FROM --platform=$BUILDPLATFORM $BASE
ARG KEY
COPY --link --chmod=751 . /app/
RUN --mount=type=cache,target=/cache test "$(stat -c %n:%a /app/*)" = /app/run:751
`
	if err := e.buildImage(t.Context(), ref, b); err != nil {
		t.Fatal(err)
	}
	b.Inline += "RUN --mount=type=secret,id=a --mount=type=secret,id=b echo got $(cut -d= -f2 /run/secrets/*); false $KEY"
	err := e.buildImage(t.Context(), ref, b)
	if all := fmt.Sprint(err, savedOutput(t, err)); !strings.Contains(all, "got [secret] [secret]\n") || strings.Contains(all, "-of-a") {
		t.Errorf("a step that prints its secrets:\n%s", all)
	}

	t.Setenv("DOCKER_BUILDKIT", "0")
	for _, b.Secrets = range []map[string]images.BuildSecret{b.Secrets, nil} {
		if err := e.buildImage(t.Context(), ref, b); !errors.As(err, new(*dockerfile.UnsupportedError)) {
			t.Errorf("the old builder with %d secrets: %v", len(b.Secrets), err)
		}
	}
}

func TestCheckIgnoresShellOfImage(t *testing.T) {
	size.Long(t, "it builds an image")
	e := connect(t)
	b, ref := prepareBuild(t, e)
	b.Inline = "ARG BASE\nFROM $BASE\n" + `SHELL ["/bin/bash", "-o", "pipefail", "-c"]` + "\nHEALTHCHECK CMD yes | grep -q y\n"
	if err := e.buildImage(t.Context(), ref, b); err != nil {
		t.Fatal(err)
	}

	check, err := e.ImageCheck(t.Context(), ref)
	if err != nil || check == nil || fmt.Sprintf("%q", check.Command) != `["/bin/sh" "-c" "yes | grep -q y"]` {
		t.Errorf("got %+v, %v", check, err)
	}
}

func TestFailedBuild(t *testing.T) {
	size.Long(t, "it builds several images")
	e := connect(t)
	b, ref := prepareBuild(t, e)
	b.Inline = "ARG BASE\nFROM $BASE\nRUN echo error: harmless\n" +
		"RUN echo error: cause $((6*7)); seq -f 'detail %g' 300; false " + ref
	for _, buildKit := range []string{"0", "1"} {
		t.Setenv("DOCKER_BUILDKIT", buildKit)
		err := e.buildImage(t.Context(), ref, b)
		if saved := savedOutput(t, err); !strings.Contains(saved, "detail 150") {
			t.Errorf("BuildKit=%s: the file has only\n%s", buildKit, saved)
		}
		shown := err.Error()
		tooMuch := strings.Contains(shown, "harmless") || strings.Contains(shown, "detail 150")
		if !strings.Contains(shown, ref+" failed:\n  error: cause 42\n") || tooMuch {
			t.Errorf("BuildKit=%s: the error is\n%s", buildKit, shown)
		}
	}
	all, err := e.API.ContainerList(t.Context(), client.ContainerListOptions{All: true})
	if err != nil || slices.ContainsFunc(all.Items, func(one container.Summary) bool { return strings.Contains(one.Command, ref) }) {
		t.Errorf("the container of the failed step is left (%v)", err)
	}
}

// TestDockersOwn checks that no build argument that may hold a secret appears in the list of processes.
func TestDockersOwn(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]bool{"HOME": true, "DOCKER_HOST": true, "DOCKER_PASSWORD": false, "BUILDX_TOKEN": false, "NPM_TOKEN": false} {
		if got := dockersOwn.MatchString(name); got != want {
			t.Errorf("%s is passed as an argument: %v, want %v", name, got, want)
		}
	}
}
