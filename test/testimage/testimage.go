// Package testimage builds an image of a stack for a test that runs its program without a stack.
package testimage

import (
	"testing"

	"devctl/images"
	"devctl/internal/image/docker"
)

// Build returns the name of the image in Docker.
func Build(t *testing.T, wanted images.Extra) string {
	t.Helper()
	image, err := images.Standalone(wanted, nil)
	if err != nil {
		t.Fatal(err)
	}

	engine, err := docker.Connect()
	if err != nil {
		t.Fatal(err)
	}
	defer engine.Close()

	if err := engine.BuildImages(t.Context(), *image.Base, []images.Image{image}, func(line string) { t.Log(line) }); err != nil {
		t.Fatal(err)
	}
	return image.Ref
}
