package daemon

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"devctl/internal/clouds/aws"
	"devctl/internal/clouds/aws/awsnode"
	"devctl/internal/clouds/digitalocean/donode"
	"devctl/units"
)

func TestCloudsOpenImages(t *testing.T) {
	t.Parallel()
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/images/redis-1.tar.gz" {
			http.Error(w, "", http.StatusServiceUnavailable) // the metadata service has not started yet
			return
		}
		_, _ = io.WriteString(w, "an archive")
	}))
	defer s.Close()
	resp, err := donode.Cloud{}.Open(t.Context(), s.URL+"/images/redis-1.tar.gz?Signature=x")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	if text, err := io.ReadAll(resp.Body); string(text) != "an archive" || err != nil {
		t.Errorf("got %q, %v", text, err)
	}
	const want = "ask the metadata service for /latest/api/token: 503 Service Unavailable"
	onAWS := awsnode.Cloud{Client: aws.Client{Metadata: aws.Metadata{Base: s.URL}, Endpoint: func(string) string { return s.URL }}}
	if _, err := onAWS.Open(t.Context(), "s3://machines/images/redis-1.tar.gz"); err == nil || err.Error() != want {
		t.Errorf("error = %v, want %s", err, want)
	}
}

func TestLoadImageNeedsToKnowWhich(t *testing.T) {
	t.Parallel()
	for _, missing := range []string{units.KeyImage, units.KeyImages} {
		get := func(key string) string {
			if key == missing || key == units.KeyArchive {
				return ""
			}
			return "there"
		}
		err := loadImage(t.Context(), get, slog.New(slog.DiscardHandler))
		if err == nil || !strings.HasPrefix(err.Error(), "DEVCTL_IMAGE or DEVCTL_IMAGES is missing") {
			t.Errorf("without %s: error = %v", missing, err)
		}
	}
}
