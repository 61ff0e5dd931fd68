package upcmd_test

import (
	"context"
	"strings"
	"testing"

	"devctl/images"
	"devctl/internal/cli/clitest"
	"devctl/internal/ops/outdated"
	"devctl/stacks"
)

// twoSuites has another OpenSSL in Debian 13.
type twoSuites struct {
	outdated.Releases
	openssl string
}

func (r twoSuites) Packages(ctx context.Context, suite, architecture string) (map[string]string, error) {
	if suite == images.Bookworm {
		return map[string]string{"openssl": r.openssl}, nil
	}
	return r.Releases.Packages(ctx, suite, architecture)
}

// TestOutdatedOnDebian12 adds an image to a cloud stack whose versions are already written down.
func TestOutdatedOnDebian12(t *testing.T) {
	t.Parallel()
	w, store := withPackages(t)
	w.Write("stacks/Pulumi.aws.yaml", clitest.ExampleSpecs[stacks.ProviderAWS])
	w.Run("-s", "aws", "outdated", "--update").Want(t, 0)
	before := w.Spec("aws").Packages.String()

	set, _ := w.Session.Images()
	db := images.Image{Name: "db", Ref: "localhost/devctl/db:0123456789ab", Suite: images.Bookworm}
	set.Services = append(set.Services, db)
	store.Ids[db.Ref], store.Packages[db.Ref] = "sha256:db", "Package: openssl\nVersion: 3.5.1-1\n"
	usual := w.Session.Newest
	w.Session.Newest = twoSuites{usual, "3.5.1-1"}
	w.Run("-s", "aws", "outdated").Want(t, 1, `the versions in the db image of stack "aws" are not known`)
	w.Run("-s", "aws", "outdated", "--update").Want(t, 0)
	if after := w.Spec("aws").Packages.String(); after != strings.Replace(before, "trixie:", "all openssl 3.5.1-1\ntrixie:", 1) {
		t.Errorf("the file was\n%s\nand is\n%s", before, after)
	}

	w.Session.Newest = twoSuites{usual, "3.5.2-1"}
	r := w.Run("-s", "aws", "outdated").Want(t, 0)
	if got, want := strings.Join(strings.Fields(r.Out), " "), "IMAGE PACKAGE VERSION NEWEST all openssl 3.5.1-1 3.5.2-1"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
