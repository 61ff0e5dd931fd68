package upcmd_test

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
	"devctl/internal/cli/clitest"
	"devctl/internal/cli/upcmd"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/ops/updates"
	"devctl/stacks"
)

// fakeReleases are the newest versions.
type fakeReleases struct {
	packages map[string]string
	coreOS   updates.CoreOS
}

func (f fakeReleases) Packages(context.Context, string, string) (map[string]string, error) {
	return f.packages, nil
}
func (f fakeReleases) CoreOS(context.Context, string) (updates.CoreOS, error) { return f.coreOS, nil }

// withPackages returns a world whose machine has images with old packages.
func withPackages(t *testing.T) (*clitest.World, *clitest.FakeImages) {
	w, set := clitest.NewWorld(t), clitest.PaperImages()
	store := &clitest.FakeImages{Ids: map[string]string{}, Packages: map[string]string{}}
	for _, image := range append(slices.Clone(set.Services), set.Node) {
		store.Ids[image.Ref] = "sha256:" + image.Name
		store.Packages[image.Ref] = "Package: libssl3\nSource: openssl\nVersion: 3.0.17-1\n\nPackage: " + image.Name + "\nVersion: 1.0-1\n"
	}
	w.Fake.Images = func() (*images.Set, error) { return set, nil }
	w.Fake.ImageStore = func(string) (serviceimages.Store, error) { return store, nil }
	w.Session.Newest = fakeReleases{
		packages: map[string]string{"openssl": "3.0.18-1", "redis": "1.1-1", "haproxy": "1.0-1", "node": "0.9-1"},
		coreOS:   updates.CoreOS{"aws": {"eu-central-1": "44.20261018.3.0"}, "digitalocean": {"": "44.20261018.3.0"}},
	}
	return w, store
}

func TestOutdated(t *testing.T) {
	t.Parallel()
	w, store := withPackages(t)
	const table = "IMAGE         PACKAGE  VERSION   NEWEST\ntrixie:all    openssl  3.0.17-1  3.0.18-1\ntrixie:redis  redis    1.0-1     1.1-1\n"
	r := w.Run("outdated").Want(t, 0, "devctl outdated --update uses them from the next up on.")
	if d := cmp.Diff(table, r.Out); d != "" {
		t.Error(d)
	}
	w.Run("outdated", "--detailed-exitcode").Want(t, 2)
	file := filepath.Join(w.Dir, "stacks", "Pulumi.local.packages")
	if _, err := os.Stat(file); err == nil || len(store.Built) > 0 {
		t.Errorf("only looking wrote %s or built %v", file, store.Built)
	}

	r = w.Run("outdated", "--update", "-o", "json").Want(t, 0, "Wrote DIR/stacks/Pulumi.local.packages. devctl preview shows what changes")
	var v upcmd.OutdatedView
	if err := json.Unmarshal([]byte(r.Out), &v); err != nil || len(v.Outdated) != 2 || len(v.Changed) != 1 {
		t.Errorf("%v, the JSON is %s", err, r.Out)
	}
	want := images.Packages{
		{Image: "trixie:all", Name: "openssl", Old: "3.0.17-1", New: "3.0.18-1"}, {Image: "trixie:haproxy", Name: "haproxy", New: "1.0-1"},
		{Image: "trixie:keepalived", Name: "keepalived", New: "1.0-1"}, {Image: "trixie:node", Name: "node", New: "1.0-1"}, {Image: "trixie:redis", Name: "redis", Old: "1.0-1", New: "1.1-1"},
	}
	if d := cmp.Diff(want, w.Spec("local").Packages); d != "" {
		t.Errorf("written (-want +got):\n%s", d)
	}

	// The new images are not built yet, or others installed newer packages: neither is outdated.
	w.Run("outdated", "--detailed-exitcode").Want(t, 0, "There are no newer versions than in the images for stack local.")
	clear(store.Ids)
	w.Run("outdated", "--detailed-exitcode").Want(t, 0)
	written, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	w.Run("outdated", "--update").Want(t, 0, "There are no newer versions than in the images for stack local.")
	if again, err := os.ReadFile(file); err != nil || string(again) != string(written) {
		t.Errorf("nothing is newer, but the file changed: %v\n%s", err, again)
	}
	if err := os.Remove(file); err != nil {
		t.Fatal(err)
	}
	w.Run("outdated").Want(t, 1, `the versions in the haproxy image of stack "local" are not known`, "devctl outdated --update finds the newest ones")
}

// TestOutdatedOnAWS checks that a cloud stack needs no Docker to find newer versions, and that the images on this machine
// do not count.
func TestOutdatedOnAWS(t *testing.T) {
	t.Parallel()
	w, store := withPackages(t)
	w.Write("stacks/Pulumi.aws.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	w.Run("-s", "aws", "outdated").Want(t, 1, "devctl -s aws outdated --update finds the newest ones")
	w.Run("-s", "aws", "outdated", "--update").Want(t, 0)
	if d := cmp.Diff([]string{"", "haproxy", "keepalived", "redis"}, store.Built); d != "" {
		t.Errorf("built: %s", d)
	}
	spec := w.Spec("aws")
	if spec.AWS.CoreOS.Release != "44.20261018.3.0" || len(spec.Packages) != 4 {
		t.Errorf("the spec has %s and %v", spec.AWS.CoreOS.Release, spec.Packages)
	}
	w.Fake.ImageStore = nil
	w.Session.Newest = fakeReleases{
		packages: map[string]string{"openssl": "3.0.19-1"},
		coreOS:   updates.CoreOS{"aws": {"eu-central-1": "44.20261101.3.0"}},
	}
	r := w.Run("-s", "aws", "outdated").Want(t, 0)
	for _, want := range []string{"all openssl 3.0.18-1 3.0.19-1", "machines fedora-coreos 44.20261018.3.0 44.20261101.3.0"} {
		if said := strings.Join(strings.Fields(r.Out), " "); !strings.Contains(said, want) {
			t.Errorf("it does not list %q:\n%s", want, r.Out)
		}
	}
	if strings.Contains(r.Out, "major") {
		t.Errorf("the first number stays:\n%s", r.Out)
	}
	w.Session.Newest = fakeReleases{coreOS: updates.CoreOS{"aws": {"eu-central-1": "45.20261115.3.0"}}}
	clitest.WantWords(t, w.Run("-s", "aws", "outdated").Want(t, 0).Out, "Fedora CoreOS 45 is a new major release")
}

func TestOutdatedOutsideAProject(t *testing.T) {
	t.Parallel()
	w, _ := withPackages(t)
	if err := os.Remove(filepath.Join(w.Dir, "Pulumi.yaml")); err != nil {
		t.Fatal(err)
	}
	w.Run("outdated").Want(t, 0)
	w.Run("outdated", "--update").Want(t, 1, "this folder is not a project", "devctl stack init local --from local creates one for the same stack")
}
