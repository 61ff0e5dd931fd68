package cli

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"devctl/images"
	"devctl/internal/ops"
	"devctl/internal/ops/updates"
	"devctl/stacks"
)

// fakeReleases are the newest versions.
type fakeReleases struct {
	packages map[string]string
	coreOS   updates.CoreOS
}

func (f fakeReleases) Packages(context.Context) (map[string]string, error) { return f.packages, nil }
func (f fakeReleases) CoreOS(context.Context) (updates.CoreOS, error)      { return f.coreOS, nil }

// withPackages returns a world whose machine has images with old packages.
func withPackages(t *testing.T) (*world, *fakeImages) {
	w, set := newWorld(t), paperImages()
	store := &fakeImages{ids: map[string]string{}, packages: map[string]string{}}
	for _, image := range append(slices.Clone(set.Services), set.Node) {
		store.ids[image.Ref] = "sha256:" + image.Name
		store.packages[image.Ref] = "Package: libssl3\nSource: openssl\nVersion: 3.0.17-1\n\nPackage: " + image.Name + "\nVersion: 1.0-1\n"
	}
	w.deps.images = func() (*images.Set, error) { return set, nil }
	w.deps.imageStore = func(string) (ops.ImageStore, error) { return store, nil }
	w.deps.newest = fakeReleases{
		packages: map[string]string{"openssl": "3.0.18-1", "redis": "1.1-1", "haproxy": "1.0-1", "node": "0.9-1"},
		coreOS:   updates.CoreOS{"aws": {"eu-central-1": "44.20261018.3.0"}, "digitalocean": {"": "44.20261018.3.0"}},
	}
	return w, store
}

func TestOutdated(t *testing.T) {
	t.Parallel()
	w, store := withPackages(t)
	const table = "IMAGE  PACKAGE  VERSION   NEWEST\nall    openssl  3.0.17-1  3.0.18-1\nredis  redis    1.0-1     1.1-1\n"
	r := w.run("outdated").want(t, 0, "devctl outdated --update uses them from the next up on.")
	if d := cmp.Diff(table, r.out); d != "" {
		t.Error(d)
	}
	w.run("outdated", "--detailed-exitcode").want(t, 2)
	file := filepath.Join(w.dir, "stacks", "Pulumi.local.packages")
	if _, err := os.Stat(file); err == nil || len(store.built) > 0 {
		t.Errorf("only looking wrote %s or built %v", file, store.built)
	}

	r = w.run("outdated", "--update", "-o", "json").want(t, 0, "Wrote DIR/stacks/Pulumi.local.packages. devctl preview shows what changes")
	var v outdatedView
	if err := json.Unmarshal([]byte(r.out), &v); err != nil || len(v.Outdated) != 2 || len(v.Changed) != 1 {
		t.Errorf("%v, the JSON is %s", err, r.out)
	}
	want := images.Packages{
		{Image: images.Common, Name: "openssl", Old: "3.0.17-1", New: "3.0.18-1"}, {Image: "haproxy", Name: "haproxy", New: "1.0-1"},
		{Image: "keepalived", Name: "keepalived", New: "1.0-1"}, {Image: "node", Name: "node", New: "1.0-1"}, {Image: "redis", Name: "redis", Old: "1.0-1", New: "1.1-1"},
	}
	if d := cmp.Diff(want, w.spec("local").Packages); d != "" {
		t.Errorf("written (-want +got):\n%s", d)
	}

	// The new images are not built yet, or others installed newer packages: neither is outdated.
	w.run("outdated", "--detailed-exitcode").want(t, 0, "There are no newer versions than in the images for stack local.")
	clear(store.ids)
	w.run("outdated", "--detailed-exitcode").want(t, 0)
	written, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	w.run("outdated", "--update").want(t, 0, "There are no newer versions than in the images for stack local.")
	if again, err := os.ReadFile(file); err != nil || string(again) != string(written) {
		t.Errorf("nothing is newer, but the file changed: %v\n%s", err, again)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	w.run("outdated").want(t, 1, `the versions in the haproxy image of stack "local" are not known`, "devctl outdated --update finds the newest ones")
}

// TestOutdatedOnAWS checks that a cloud stack needs no Docker to find newer versions, and that the images on this machine
// do not count.
func TestOutdatedOnAWS(t *testing.T) {
	t.Parallel()
	w, store := withPackages(t)
	w.write("stacks/Pulumi.aws.yaml", exampleSpecs[stacks.ProviderAWS])
	w.run("-s", "aws", "outdated").want(t, 1, "devctl -s aws outdated --update finds the newest ones")
	w.run("-s", "aws", "outdated", "--update").want(t, 0)
	if d := cmp.Diff([]string{"", "haproxy", "keepalived", "redis"}, store.built); d != "" {
		t.Errorf("built: %s", d)
	}
	spec := w.spec("aws")
	if spec.AWS.CoreOS.Release != "44.20261018.3.0" || len(spec.Packages) != 4 {
		t.Errorf("the spec has %s and %v", spec.AWS.CoreOS.Release, spec.Packages)
	}
	w.deps.imageStore = nil
	w.deps.newest = fakeReleases{
		packages: map[string]string{"openssl": "3.0.19-1"},
		coreOS:   updates.CoreOS{"aws": {"eu-central-1": "44.20261101.3.0"}},
	}
	r := w.run("-s", "aws", "outdated").want(t, 0)
	for _, want := range []string{"all openssl 3.0.18-1 3.0.19-1", "machines fedora-coreos 44.20261018.3.0 44.20261101.3.0"} {
		if said := strings.Join(strings.Fields(r.out), " "); !strings.Contains(said, want) {
			t.Errorf("it does not list %q:\n%s", want, r.out)
		}
	}
}

func TestOutdatedOutsideAProject(t *testing.T) {
	t.Parallel()
	w, _ := withPackages(t)
	if err := os.Remove(filepath.Join(w.dir, "Pulumi.yaml")); err != nil {
		t.Fatal(err)
	}
	w.run("outdated").want(t, 0)
	w.run("outdated", "--update").want(t, 1, "this folder is not a project", "devctl stack init local --from local creates one for the same stack")
}

// TestPackagesAgainst compares two versions of the file with the packages, as CI does for a pull request.
func TestPackagesAgainst(t *testing.T) {
	t.Parallel()
	text, home := exampleSpecs[stacks.ProviderLocal], t.TempDir()
	base, w := paperWorld(t, "prod", text, home), paperWorld(t, "prod", text, home)
	packages := func(openssl string) images.Packages {
		return images.Packages{{Image: images.Common, Name: "openssl", New: openssl}, {Image: "redis", Name: "redis", New: "5:7.0.15-1"}}
	}
	base.write("stacks/Pulumi.prod.packages", packages("3.0.17-1").String())
	w.write("stacks/Pulumi.prod.packages", packages("3.0.18-1").String())
	w.deps.images = func() (*images.Set, error) { return paperImages().With(packages("3.0.18-1")), nil }
	r := w.run("-s", "prod", "preview", "--against", base.dir, "--detailed-exitcode").want(t, 2)
	for _, want := range []string{"~ all images: openssl 3.0.17-1 → 3.0.18-1\n", "replace"} {
		if !strings.Contains(r.out, want) {
			t.Errorf("the preview does not say %q:\n%s", want, r.out)
		}
	}
}
