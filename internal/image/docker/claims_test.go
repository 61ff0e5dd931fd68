package docker

import (
	"context"
	"strings"
	"testing"

	"devctl/images"
)

// TestStacksKeepTheirImages has two stacks whose services have the same name.
func TestStacksKeepTheirImages(t *testing.T) {
	const service = "lcshared"
	e, dir := connect(t), t.TempDir()
	t.Cleanup(func() {
		if err := e.RemoveImages(context.Background(), images.ServicesRepository+service+"*"); err != nil {
			t.Error(err)
		}
	})
	image := func(stack, version string) images.Service {
		return named(t, stack, service, &images.Build{Context: dir, Inline: "FROM scratch\nENV VERSION=" + version})
	}
	for _, step := range []struct{ stack, version, left string }{
		{"one", "a", "a"}, {"one", "a", "a"}, {"two", "a", "a"}, {"one", "b", "ab"}, {"one", "c", "ac"}, {"two", "c", "c"},
	} {
		if err := e.MakeImage(t.Context(), image(step.stack, step.version), func(string) {}); err != nil {
			t.Fatal(err)
		}
		for _, version := range []string{"a", "b", "c"} {
			if exists, err := e.ImageExists(t.Context(), image(step.stack, version).Ref); err != nil || exists != strings.Contains(step.left, version) {
				t.Errorf("after %+v, version %s exists: %v, %v", step, version, exists, err)
			}
		}
	}
}

// TestOldVersionsOfAnImageGo has two services that take different versions of an image, which devctl does not build.
func TestOldVersionsOfAnImageGo(t *testing.T) {
	const name = "lctaken"
	e, dir := connect(t), t.TempDir()
	t.Cleanup(func() {
		if err := e.RemoveImages(context.Background(), images.ServicesRepository+name+"*"); err != nil {
			t.Error(err)
		}
	})
	ref := func(version string) string { return images.ServiceRef(name, strings.Repeat(version, 12)) }
	for _, step := range []struct{ service, version, left string }{{"one", "a", "a"}, {"two", "b", "ab"}, {"one", "c", "bc"}} {
		from := images.ServicesRepository + name + "-source:latest"
		if err := e.buildImage(t.Context(), from, images.Build{Context: dir, Inline: "FROM scratch\nENV TAKEN=" + step.version}); err != nil {
			t.Fatal(err)
		}
		if err := e.MakeImage(t.Context(), images.Service{Stack: "local", Name: step.service, Ref: ref(step.version), From: from}, func(string) {}); err != nil {
			t.Fatal(err)
		}
		for _, version := range []string{"a", "b", "c"} {
			if exists, err := e.ImageExists(t.Context(), ref(version)); err != nil || exists != strings.Contains(step.left, version) {
				t.Errorf("after %+v, version %s exists: %v, %v", step, version, exists, err)
			}
		}
	}
}
