package clouds

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/images"
	"devctl/internal/api"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/facts"
	"devctl/stacks"
)

// shipped returns the spec of a stack in this repository.
func shipped(t *testing.T, stack string) *stacks.Spec {
	t.Helper()
	file := filepath.Join("../../stacks", "Pulumi."+stack+".yaml")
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
	for _, stack := range []string{"local", "aws", "digitalocean"} {
		spec := shipped(t, stack)
		boot, deployed := Of(spec, &images.Set{}, t.TempDir(), nil).Boot().Images, spec.Deployment(api.ServiceImages{}, nil).Images.Source
		if boot != deployed || (boot == "") != (stack == "local") {
			t.Errorf("%s: machines have images from %q, what is deployed from %q", stack, boot, deployed)
		}
	}
}

func TestDriversFitTheFacts(t *testing.T) {
	t.Parallel()
	types := map[string]driver.Type{}
	for _, c := range facts.Clouds() {
		d := Driver(c.Name)
		if d.Resources == nil || d.Buckets == nil || d.Account == nil {
			t.Errorf("%s has no complete driver", c.Name)
		}
		if c.Zones != (d.Places != nil) || c.Slots != (d.Slots != nil) || c.Anonymous != (d.SignedURL != nil) {
			t.Errorf("the driver of %s does not fit its facts", c.Name)
		}
		for name, own := range d.Types {
			if other, found := types[name]; found && cmp.Diff(other, own) != "" {
				t.Errorf("%s describes %s differently from another cloud", c.Name, name)
			}
			types[name] = own
		}
	}
}
