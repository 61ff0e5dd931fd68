package servicecmd_test

import (
	"context"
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
	"devctl/stacks"
)

// TestCopiesOnClouds checks that workers without permissions can download a mounted folder, also after an operator has deployed.
func TestCopiesOnClouds(t *testing.T) {
	memory := s3mem.New()
	server := httptest.NewServer(gofakes3.New(memory).Server())
	t.Cleanup(server.Close)
	awstest.Use(t, server.URL, "")
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIATEST")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	text, err := os.ReadFile("../../../stacks/Pulumi.digitalocean.yaml")
	if err != nil {
		t.Fatal(err)
	}
	spec, err := stacks.Parse("Pulumi.local.yaml", text, "local")
	if err != nil {
		t.Fatal(err)
	}
	region, bucket := spec.Bucket()
	if err := memory.CreateBucket(bucket); err != nil {
		t.Fatal(err)
	}
	w, _ := clitest.WithServices(t)
	w.Write("stacks/Pulumi.local.yaml", string(text)+"  devctl:services: [team.yaml]\n")
	w.Write("stacks/team.yaml", "services: {web: {image: 'web:1', volumes: ['./site:/site:ro']}}")
	w.Write("stacks/site/index.html", "hello")
	w.Fake.Buckets = func(ctx context.Context, _ api.Platform, _ string) (bundle.Client, error) {
		return clouds.Buckets(ctx, facts.AWS, region, nil) // it is in memory
	}
	w.Cluster.Statuses = []api.Status{clitest.Status()}
	w.Env.Outputs["reader"] = engine.Output{Value: map[string]any{"id": "READER", "secret": "geheim"}, Secret: true}
	w.Run("deploy").Want(t, 0)

	sent := w.Cluster.Deploys[0]
	copies := sent.Deployment.Services[0].Copies
	key := "services/" + api.ImageArchive(copies.Image)
	signed := sent.Secrets[strings.TrimSuffix(strings.TrimPrefix(copies.Archive, "${secret:"), "}")]
	if _, err := memory.HeadObject(bucket, key); err != nil || !strings.HasPrefix(signed, spec.BucketURL()+"/"+key+"?") {
		t.Errorf("workers get %s from %q: %v", key, signed, err)
	}
	w.Cluster.Desired = &sent.Deployment
	w.Run("--access", accessFor(t, api.Operator), "deploy").Want(t, 0)
	if got := w.Cluster.Own[0].Services[0].Copies; got.Archive != copies.Archive {
		t.Errorf("the operator sends %+v, want %+v", got, copies)
	}
}
