package specedit_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/images"
	"devctl/internal/ops/drafts"
	"devctl/internal/ops/specedit"
	"devctl/stacks"
)

func TestUpdate(t *testing.T) {
	t.Parallel()
	packages := images.Packages{{Image: images.Common, Name: "openssl", Old: "3.0.17-1", New: "3.0.18-1"}}
	for _, provider := range stacks.Providers() {
		dir := t.TempDir()
		outside, err := stacks.FindProject(dir)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := drafts.FromExample(outside, dir, "prod", provider); err != nil {
			t.Fatal(err)
		}
		project, err := stacks.FindProject(dir)
		if err != nil {
			t.Fatal(err)
		}
		spec, err := project.Load("prod")
		if err != nil || len(spec.Packages) > 0 {
			t.Fatalf("%s: %v, packages %v", provider, err, spec.Packages)
		}
		file := filepath.Join(dir, "stacks", "Pulumi.prod.yaml")
		before, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		_, old := spec.CoreOS()
		want := strings.ReplaceAll(old, "45.20261201.3.2", "45.20261215.3.0")
		changed, err := specedit.Update(project, spec, packages, want)
		if err != nil {
			t.Fatal(err)
		}
		files := []string{filepath.Join(dir, "stacks", "Pulumi.prod.packages"), file}
		if !spec.Facts().CoreOS {
			files = files[:1]
		}
		if d := cmp.Diff(files, changed); d != "" {
			t.Errorf("%s: changed (-want +got):\n%s", provider, d)
		}
		after, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(strings.ReplaceAll(string(before), "45.20261201.3.2", "45.20261215.3.0"), string(after)); d != "" {
			t.Errorf("%s: the spec has other changes:\n%s", provider, d)
		}
		if spec, err = project.Load("prod"); err != nil {
			t.Fatal(err)
		}
		if _, now := spec.CoreOS(); now != want || cmp.Diff(packages, spec.Packages) != "" {
			t.Errorf("%s: the spec has %q and %v", provider, now, spec.Packages)
		}
		if _, err := specedit.Delete(project, "prod"); err != nil {
			t.Fatal(err)
		}
		if left, err := filepath.Glob(filepath.Join(dir, "stacks", "*prod*")); err != nil || len(left) > 0 {
			t.Errorf("%s: left %v, %v", provider, left, err)
		}
	}
}
