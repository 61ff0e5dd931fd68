package aws

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/s3"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/api"
)

func TestPutInParts(t *testing.T) {
	t.Parallel()
	server := httptest.NewServer(gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server())
	t.Cleanup(server.Close)
	c := Client{
		Region: "eu-north-1", Endpoint: func(string) string { return server.URL },
		Credentials: credentials.NewStaticCredentialsProvider("id", "secret", ""),
	}
	const object, text = "s3://images/layer", "a layer in three parts"
	put := func(hash string) error {
		return c.putInParts(t.Context(), object, http.Header{"X-Amz-Meta-Sha256": {hash}}, strings.NewReader(text), 10, hash)
	}

	if put(api.HashOf("another layer")) == nil {
		t.Error("it accepts a body with another hash")
	}
	if found, err := c.Exists(t.Context(), object); found || err != nil {
		t.Errorf("a failed upload has left an object: %v", err)
	}
	open, err := c.S3().ListMultipartUploads(t.Context(), &s3.ListMultipartUploadsInput{Bucket: new("images")})
	if err != nil || len(open.Uploads) > 0 {
		t.Errorf("a failed upload has left parts: %v", err)
	}

	if err := put(api.HashOf(text)); err != nil {
		t.Fatal(err)
	}
	resp, err := c.Open(t.Context(), object)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	got, err := io.ReadAll(resp.Body)
	if err != nil || string(got) != text || resp.Header.Get("X-Amz-Meta-Sha256") != api.HashOf(text) {
		t.Errorf("got %q with %v: %v", got, resp.Header, err)
	}
}
