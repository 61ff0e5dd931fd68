package cli

import (
	"strings"
	"testing"

	"devctl/images"
	"devctl/internal/cli/clitest"
	"devctl/stacks"
)

// TestPackagesAgainst compares two versions of the file with the packages, as CI does for a pull request.
func TestPackagesAgainst(t *testing.T) {
	t.Parallel()
	text, home := clitest.ExampleSpecs[stacks.ProviderLocal], t.TempDir()
	base, w := paperWorld(t, "prod", text, home), paperWorld(t, "prod", text, home)
	packages := func(openssl string) images.Packages {
		return images.Packages{{Image: images.Common, Name: "redis", New: "5:7.0.15-1"}, {Image: "trixie:all", Name: "openssl", New: openssl}}
	}
	base.Write("stacks/Pulumi.prod.packages", packages("3.0.17-1").String())
	w.Write("stacks/Pulumi.prod.packages", packages("3.0.18-1").String())
	w.Fake.Images = func() (*images.Set, error) { return clitest.PaperImages().With(packages("3.0.18-1")), nil }
	r := w.Run("-s", "prod", "preview", "--against", base.Dir, "--detailed-exitcode").Want(t, 2)
	for _, want := range []string{"~ all images on trixie: openssl 3.0.17-1 → 3.0.18-1\n", "replace"} {
		if !strings.Contains(r.Out, want) {
			t.Errorf("the preview does not say %q:\n%s", want, r.Out)
		}
	}
}
