package clouds_test

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"

	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds"
	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awstest"
	"devctl/internal/clouds/driver"
)

func TestBuckets(t *testing.T) {
	server := httptest.NewServer(http.NotFoundHandler())
	defer server.Close()
	awstest.Use(t, server.URL, "")
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIATEST")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	spacesKey := func(context.Context, driver.Key) (id, secret string, err error) { return "DO00TEST", "secret", nil }
	for cloud, want := range map[api.Platform]string{facts.AWS: "AKIATEST", facts.DigitalOcean: "DO00TEST"} {
		opened, err := clouds.Buckets(t.Context(), cloud, "fra1", spacesKey)
		if err != nil {
			t.Fatal(err)
		}
		client := opened.(aws.Client)
		if got, err := client.Credentials.Retrieve(t.Context()); err != nil || got.AccessKeyID != want || client.Region != "fra1" {
			t.Errorf("%s: key %q in region %q, %v, want %q", cloud, got.AccessKeyID, client.Region, err, want)
		}
	}
	missing := errors.New("there is no key to Spaces")
	client, err := clouds.Buckets(t.Context(), facts.DigitalOcean, "fra1", func(context.Context, driver.Key) (id, secret string, err error) { return "", "", missing })
	if err != nil {
		t.Fatal(err)
	}
	spaces := client.(aws.Client)
	spaces.Endpoint = func(string) string { return server.URL }
	if _, err := spaces.Exists(t.Context(), "s3://bucket/key"); !errors.Is(err, missing) {
		t.Errorf("error = %v, want %v", err, missing)
	}
	if _, err := clouds.Buckets(t.Context(), "azure", "", nil); err == nil || err.Error() != `cloud "azure" has no buckets` {
		t.Errorf("error = %v for an unknown cloud", err)
	}
}
