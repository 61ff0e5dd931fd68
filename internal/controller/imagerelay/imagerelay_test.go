package imagerelay

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	sdk "github.com/aws/aws-sdk-go-v2/aws"
	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/clouds/aws"
	"devctl/internal/image/bundle"
	"devctl/internal/image/layers"
	"devctl/internal/ops/compose"
)

func signed(key string) string { return "https://bucket.test/" + key + "?for=" + key }

// start returns a relay for a bucket in memory, and a user's client for it.
func start(t *testing.T, role api.AccessRole) (x Relay, client bundle.Client) {
	t.Helper()
	s3 := httptest.NewServer(gofakes3.New(s3mem.New(), gofakes3.WithAutoBucket(true)).Server())
	t.Cleanup(s3.Close)
	direct := aws.Client{Region: "test", Endpoint: func(string) string { return s3.URL }}
	direct.Credentials = sdk.CredentialsProviderFunc(func(context.Context) (sdk.Credentials, error) {
		return sdk.Credentials{AccessKeyID: "id", SecretAccessKey: "secret"}, nil
	})
	x.RoleOf = func(*http.Request) api.AccessRole { return role }
	x.Log = slog.New(slog.DiscardHandler)
	x.Secret = func(context.Context, string) (string, error) { return "key", nil }
	x.Open = func(context.Context, func(context.Context, string) (string, error)) (Bucket, error) {
		return Bucket{Client: direct, Name: "bucket", SignedURL: signed}, nil
	}
	routes := http.NewServeMux()
	for _, route := range x.Routes() {
		routes.HandleFunc(route.Method+" "+route.Path, func(w http.ResponseWriter, r *http.Request) {
			api.SetVersion(w.Header())
			if err := route.Handle(w, r); err != nil {
				httpbody.WriteJSON(w, http.StatusBadRequest, api.Error{Message: err.Error()})
			}
		})
	}
	controller := httptest.NewTLSServer(routes)
	t.Cleanup(controller.Close)
	c := api.NewClient([]string{controller.Listener.Addr().String()}, &tls.Config{InsecureSkipVerify: true})
	client, err := bundle.Through(c, nil)(t.Context(), "", "")
	if err != nil {
		t.Fatal(err)
	}
	return x, client
}

func put(t *testing.T, c bundle.Client, key, content string) error {
	return c.Put(t.Context(), "s3://bucket/"+key, nil, strings.NewReader(content), int64(len(content)), api.HashOf(content))
}

func TestOnlyImagesOfServices(t *testing.T) {
	t.Parallel()
	_, c := start(t, api.Operator)
	for _, key := range []string{"", "secrets/main.ign", "images/etcd-1.tar.gz", "services/../images/etcd-1.tar.gz"} {
		_, read := c.Open(t.Context(), "s3://bucket/"+key)
		for _, err := range []error{read, put(t, c, key, "text")} {
			if err == nil || !strings.Contains(err.Error(), "is not a part of a service's image") {
				t.Errorf("%q: %v", key, err)
			}
		}
	}
}

func TestPreviewerCannotTakeTheNameOfABuild(t *testing.T) {
	t.Parallel()
	_, c := start(t, api.Previewer)
	for name, allowed := range map[string]bool{
		api.ImageArchive("web:0123456789ab"):                      false,
		api.ImageArchive("web-env:0123456789ab"):                  false,
		api.ImageArchive("web:0123456789ab" + api.EnvironmentTag): true,
		layers.Object(api.HashOf("layer")):                        true,
	} {
		if err := put(t, c, "services/"+name, "text"); (err == nil) != allowed {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestUploadAndSign(t *testing.T) {
	t.Parallel()
	x, c := start(t, api.Operator)
	const key = "services/web-1.tar.gz"
	services, secrets := []api.Service{{Name: "web", Image: "localhost/services/web:1"}}, map[string]string{}
	if err := x.Sign(t.Context(), services, secrets); err == nil {
		t.Error("a missing image got a URL")
	}
	layer := "sha256:" + api.HashOf("layer")
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	err := errors.Join(json.NewEncoder(w).Encode(layers.Index{Layers: []string{layer}}), w.Close(),
		put(t, c, key, packed.String()), put(t, c, key, "this replaces nothing"), x.Sign(t.Context(), services, secrets))
	if err != nil {
		t.Fatal(err)
	}
	admin := compose.Vault{Key: []byte("key")}
	if want := admin.Hide("web", "image", signed(key)); services[0].Archive != want || !maps.Equal(secrets, admin.Values) {
		t.Errorf("got %s with %v, but an admin would deploy %v", services[0].Archive, secrets, admin.Values)
	}
	resp, err := c.Open(t.Context(), "s3://bucket/"+key)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	r, err := gzip.NewReader(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	if index, err := layers.ReadIndex(r); err != nil || index.Queries[layer] != "for=services/"+layers.Object(layer) {
		t.Errorf("the index is %+v, %v", index, err)
	}
}
