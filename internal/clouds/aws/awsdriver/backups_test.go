package awsdriver_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"devctl/internal/clouds/aws/awsdriver"
	"devctl/internal/clouds/aws/awstest"
	"devctl/stacks"
)

func TestBackupsInABucket(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/kept":
			if prefix := r.URL.Query().Get("prefix"); prefix != "prod/info/" {
				t.Errorf("the list is of %q", prefix)
			}
			_, _ = io.WriteString(w, `<ListBucketResult><IsTruncated>false</IsTruncated><Contents><Key>prod/info/20261121T075600.123Z.json</Key></Contents>
				<Contents><Key>prod/info/20261121T135600.000Z.json</Key></Contents><Contents><Key>prod/info/notes</Key></Contents></ListBucketResult>`)
		case "/kept/prod/info/20261121T075600.123Z.json":
			_, _ = io.WriteString(w, `{"name":"20261121T075600.123Z","time":"2026-11-21T07:56:00.123Z","shards":[{"keys":3}]}`)
		case "/kept/prod/info/20261121T135600.000Z.json":
			_, _ = io.WriteString(w, `{"name":"20261121T135600.000Z","time":"2026-11-21T13:56:00Z","shards":[{"keys":4}]}`)
		default:
			t.Errorf("asked for %s", r.URL)
		}
	}))
	defer server.Close()
	awstest.Use(t, server.URL, "")
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIATEST")
	t.Setenv("AWS_SECRET_ACCESS_KEY", "secret")
	spec := &stacks.Spec{Stack: "prod", Provider: stacks.ProviderAWS, AWS: stacks.AWS{Region: "eu-west-1"}}
	if got, err := awsdriver.Driver.Backups(t.Context(), spec); err != nil || len(got) > 0 {
		t.Errorf("without a bucket there are %v, %v", got, err)
	}
	spec.Backups.Bucket = "kept"
	got, err := awsdriver.Driver.Backups(t.Context(), spec)
	if err != nil || len(got) != 2 || got[0].Keys() != 4 || got[1].Name != "20261121T075600.123Z" {
		t.Errorf("backups are %+v, %v", got, err)
	}
}
