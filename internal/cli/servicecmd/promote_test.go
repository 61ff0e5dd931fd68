package servicecmd_test

import (
	"context"
	"fmt"
	"io"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/cli/clitest"
	"devctl/internal/clouds"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/image/layers"
	"devctl/internal/ops/serviceimages"
)

// emptyDocker only has the archive that it has loaded.
type emptyDocker struct {
	*clitest.FakeImages
	archive []byte
}

func (d *emptyDocker) LoadImage(_ context.Context, r io.Reader) (err error) {
	d.archive, err = io.ReadAll(r)
	return err
}

func (d *emptyDocker) ReadLayers(context.Context, []string, map[string]bool, io.Writer) (*layers.Archive, error) {
	return split(string(d.archive))
}

func split(archive string) (*layers.Archive, error) {
	return layers.Split(func(w io.Writer) error {
		_, err := io.WriteString(w, archive)
		return err
	})
}

// TestPromotionBetweenClouds copies an image from the layers in one cloud's bucket to the bucket of another cloud.
func TestPromotionBetweenClouds(t *testing.T) {
	memory := s3mem.New()
	server := httptest.NewServer(gofakes3.New(memory).Server())
	t.Cleanup(server.Close)
	awstest.Use(t, server.URL, "")
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIATEST")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	w, store := clitest.WithServices(t)
	w.DeployFile("services: {web: {build: web, expose: [80]}}") // the simulated controllers answer for all stacks
	ref, at := w.Cluster.Desired.Services[0].Image, map[string]bundle.Location{}
	for stack, provider := range map[string]string{"staging": "aws", "prod": "digitalocean"} {
		text, err := os.ReadFile("../../../stacks/Pulumi." + provider + ".yaml")
		check(err)
		w.Write("stacks/Pulumi."+stack+".yaml", string(text)+"  devctl:services: [team.yaml]\n")
		region, bucket := w.Spec(stack).Bucket()
		check(memory.CreateBucket(bucket))
		at[stack] = bundle.Location{Region: region, Bucket: bucket, Key: api.BucketServices + "/" + api.ImageArchive(ref)}
	}
	w.Fake.Buckets = func(ctx context.Context, _ api.Platform, _ string) (bundle.Client, error) {
		return clouds.Buckets(ctx, facts.AWS, "eu-central-1", nil) // it is in memory
	}
	w.Fake.ImageStore = func(string) (serviceimages.Store, error) { return &emptyDocker{FakeImages: store}, nil }
	w.Env.Outputs["reader"] = engine.Output{Value: map[string]any{"id": "READER", "secret": "geheim"}, Secret: true}
	promote := []string{"-s", "prod", "deploy", "web", "--images-from", "staging"}
	w.Run(promote...).Want(t, 1, `stack "staging" has lost the image of web`)
	w.Run(append(promote, "--pull")...).Want(t, 2, "cannot be combined with --pull")

	long, short := "sha256:"+api.HashOf("a long layer"), "sha256:"+api.HashOf("short")
	content := map[string]string{long: "a long layer", short: "short"}
	config := fmt.Appendf(nil, `{"rootfs": {"diff_ids": [%q, %q]}}`, long, short)
	var want, got strings.Builder
	image := layers.Image{Names: []string{ref}, Config: config, Layers: []string{long, short}}
	check(layers.Join(&want, []layers.Image{image}, nil, func(digest string) (*io.SectionReader, error) {
		return io.NewSectionReader(strings.NewReader(content[digest]), 0, int64(len(content[digest]))), nil
	}))
	archive, err := split(want.String())
	check(err)
	bundles := bundle.Store{Buckets: w.Fake.Buckets}
	inStaging := func(string) bundle.Location { return at["staging"] }
	_, err = bundles.UploadLayers(t.Context(), []string{ref}, inStaging, bundle.Whole(archive), func(string) {})
	check(err)
	w.Run(promote...).Want(t, 0, "image of web: copying it from stack staging")
	check(bundles.Download(t.Context(), at["prod"], &got))
	if got.String() != want.String() {
		t.Error("production's bucket has another image than staging's")
	}
	if again := w.Run(promote...).Want(t, 0); strings.Contains(again.Err, "copying") {
		t.Errorf("the image travels again:\n%s", again.Err)
	}
}
