package dosim

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"

	"devctl/api/facts"
)

func TestScopes(t *testing.T) {
	t.Parallel()
	var c Cloud
	for token, want := range map[string]bool{c.Token("tag:read", "droplet:delete"): true, c.Token("droplet:read"): false, "unknown": false} {
		err := c.tokens.allow(&http.Request{Header: http.Header{"Authorization": {"Bearer " + token}}}, "droplet:delete")
		if (err == nil) != want {
			t.Errorf("error %v, want access: %t", err, want)
		}
	}
}

func TestScopesOfFields(t *testing.T) {
	t.Parallel()
	var c Cloud
	request := func(body string, scopes ...string) *http.Request {
		r := httptest.NewRequest(http.MethodPost, "/v2/droplets", strings.NewReader(body))
		r.Header.Set("Authorization", "Bearer "+c.Token(scopes...))
		return r
	}

	d := &droplet{VpcUUID: "network"}
	for scope, want := range map[string]any{"droplet:read": nil, "vpc:read": "network"} {
		if got := c.describe(request("", scope), d)["vpc_uuid"]; got != want {
			t.Errorf("with %s, the VPC is %v, want %v", scope, got, want)
		}
	}

	for _, only := range []string{"vpc:read", "ssh_key:read"} {
		if _, err := c.createDroplet(request(`{"vpc_uuid": "network", "ssh_keys": ["key"]}`, only)); !errors.Is(err, errScope) {
			t.Errorf("with only %s, a creation gets %v", only, err)
		}
	}
}

func TestSpaces(t *testing.T) {
	t.Parallel()
	const bucket = "https://files.test"
	var s spaces
	s.addKey("reader", []grant{{"files", "read"}})
	s.addKey("writer", []grant{{"files", "readwrite"}})
	s.addKey("other", []grant{{"backups", "readwrite"}})
	s.setACL("files", "a", "public-read")
	get := func(url string) *http.Request { return httptest.NewRequest(http.MethodGet, url, nil) }
	link := func(id string) string { return facts.SignedURL(bucket, "a", id, secretOf(id)) }
	put := func(id, secret string) *http.Request {
		r := httptest.NewRequest(http.MethodPut, bucket+"/a", nil)
		if err := v4.NewSigner().SignHTTP(t.Context(), aws.Credentials{AccessKeyID: id, SecretAccessKey: secret}, r, "", "s3", Region, time.Now()); err != nil {
			t.Fatal(err)
		}
		return r
	}
	for _, c := range []struct {
		name    string
		request *http.Request
		want    error
	}{
		{"a public object", get(bucket + "/a"), nil},
		{"a list", get(bucket + "/"), errPrivate},
		{"an upload without a key", httptest.NewRequest(http.MethodPut, bucket+"/a", nil), errPrivate},
		{"an upload of a reader", put("reader", secretOf("reader")), errNoGrant},
		{"an upload with a wrong secret", put("writer", "wrong"), errSignature},
		{"an upload without an ACL", put("writer", secretOf("writer")), nil},
		{"the object is private now", get(bucket + "/a"), errPrivate},
		{"a signed URL", get(link("reader")), nil},
		{"the signature of another object", get(strings.Replace(link("reader"), "/a?", "/b?", 1)), errSignature},
		{"the key of another bucket", get(link("other")), errNoGrant},
		{"a deleted key", get(link("deleted")), errNoGrant},
	} {
		if err := s.allow(c.request, "files", c.request.URL.Path[1:]); !errors.Is(err, c.want) {
			t.Errorf("%s: error %v, want %v", c.name, err, c.want)
		}
	}
}
