package aws

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/credentials"
)

func TestAcceptEncodingIsNotSigned(t *testing.T) {
	t.Parallel()
	headers := make(chan http.Header, 1)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { headers <- r.Header }))
	t.Cleanup(server.Close)
	c := Client{
		Region: "auto", Endpoint: func(string) string { return server.URL },
		Credentials: credentials.NewStaticCredentialsProvider("id", "secret", ""),
	}
	if _, err := c.ReadSmall(t.Context(), "s3://backups/info"); err != nil {
		t.Fatal(err)
	}
	sent := <-headers
	if signature := sent.Get("Authorization"); !strings.Contains(signature, "host;") || strings.Contains(signature, "accept-encoding") {
		t.Errorf("the signature is %q", signature)
	}
	if got := sent.Get("Accept-Encoding"); got != "identity" {
		t.Errorf("it accepts the encoding %q, want identity", got)
	}
}
