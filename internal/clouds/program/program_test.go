package program

import (
	"os"
	"path/filepath"
	"testing"

	"devctl/api"
	"devctl/api/facts"
	"devctl/images"
	"devctl/stacks"
)

// shipped returns the spec of a stack in this repository.
func shipped(t *testing.T, stack string) *stacks.Spec {
	t.Helper()
	file := filepath.Join("../../../stacks", "Pulumi."+stack+".yaml")
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	spec, err := stacks.Parse(file, text, stack)
	if err != nil {
		t.Fatal(err)
	}
	return spec
}

// TestImagesAreWhereTheyAreLookedFor checks that deployments and main nodes download images from the folder to which
// the program uploads them.
func TestImagesAreWhereTheyAreLookedFor(t *testing.T) {
	t.Parallel()
	for _, stack := range append(facts.Names(), "local") {
		spec := shipped(t, stack)
		boot, deployed := Cloud(spec, &images.Set{}, t.TempDir(), nil).Boot().Images, spec.Deployment(api.ServiceImages{}, nil).Images.Source
		if boot != deployed || (boot == "") != (stack == "local") {
			t.Errorf("%s: machines have images from %q, what is deployed from %q", stack, boot, deployed)
		}
	}
}
