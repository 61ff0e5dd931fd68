package main

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"devctl/images"
	"devctl/stacks"
)

func TestArchiveHasAllImages(t *testing.T) {
	shipped, err := allImages(nil)
	if err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob("../kinds/*/*/*/Containerfile")
	if err != nil || len(files) == 0 {
		t.Fatalf("the kinds have no images: %v", err)
	}
	for _, file := range files {
		name := filepath.Base(filepath.Dir(file))
		if !slices.ContainsFunc(shipped.Services, func(i images.Image) bool { return i.Name == name }) {
			t.Errorf("archives lack the image %s: turn its kind on in kinds.OptionalImages", name)
		}
	}

	text, err := os.ReadFile("../../stacks/Pulumi.aws.yaml")
	if err != nil {
		t.Fatal(err)
	}
	spec, err := stacks.Parse("Pulumi.aws.yaml", append(text, "  devctl:postgres: {}\n"...), "aws")
	if err != nil {
		t.Fatal(err)
	}
	needed, err := spec.LoadImages(nil)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := shipped.Ref("postgres"), needed.Ref("postgres"); got != want {
		t.Errorf("archives have %s, and a stack needs %s", got, want)
	}
}
