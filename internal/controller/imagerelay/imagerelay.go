// Package imagerelay lets operators use the images of services in a cloud stack's bucket, without credentials for the
// cloud. The bucket also has the CA's key and devctl's own programs, so it checks each key.
package imagerelay

import (
	"context"
	"errors"
	"net/http"
	"regexp"
	"strconv"

	"devctl/api"
	"devctl/internal/api/httpbody"
	"devctl/internal/image/bundle"
	"devctl/internal/kinds/kind"
)

// Bucket is the stack's bucket.
type Bucket struct {
	bundle.Client
	Name string
	// SignedURL is set if nodes have no permissions of their own.
	SignedURL func(key string) string
}

// Open connects to the bucket. secret reads one of the stack's secrets.
type Open func(ctx context.Context, secret func(context.Context, string) (string, error)) (Bucket, error)

// Relay is the part in one controller.
type Relay struct {
	kind.Controller
	Open   Open // nil without a bucket
	RoleOf func(*http.Request) api.AccessRole
}

// Routes returns its part of the controllers' API.
func (x Relay) Routes() []kind.Route {
	return []kind.Route{
		{Method: http.MethodGet, Path: api.PathImageObject, Role: api.Previewer, Handle: x.has},
		{Method: http.MethodPost, Path: api.PathImageObject, Role: api.Previewer, Stream: true, Changes: kind.NoData, Handle: x.put},
		{Method: http.MethodGet, Path: api.PathImageContent, Role: api.Previewer, Handle: x.get},
	}
}

var (
	validKey = regexp.MustCompile(`^` + api.BucketServices + `/(layers/[0-9a-f]{64}|[a-z0-9][a-z0-9._-]*\.tar)\.gz$`)
	// Whatever loads a layer checks it against its name.
	previewKey = regexp.MustCompile(`/layers/|` + api.EnvironmentTag + `\.tar\.gz$`)
	validHash  = regexp.MustCompile(`^[0-9a-f]{64}$`)

	errNoAccess = kind.Refuse(http.StatusNotImplemented, "Ask an admin of the stack to run `devctl up`.",
		"the controllers have no access to a bucket for images")
)

// hashHeader has the checksum that nodes compare with what they have fetched.
const hashHeader = "X-Amz-Meta-Sha256"

// object returns the bucket, and the URL of a key in it.
func (x Relay) object(ctx context.Context, key string) (b Bucket, url string, err error) {
	if !validKey.MatchString(key) {
		return b, "", kind.Refuse(http.StatusForbidden, "", "%.100q is not a part of a service's image", key)
	}
	if x.Open == nil {
		return b, "", errNoAccess
	}
	if b, err = x.Open(ctx, x.Secret); errors.Is(err, kind.ErrNoSecret) {
		err = errNoAccess
	}
	return b, "s3://" + b.Name + "/" + key, err
}

func (x Relay) has(w http.ResponseWriter, r *http.Request) error {
	b, url, err := x.object(r.Context(), r.URL.Query().Get("key"))
	if err != nil {
		return err
	}
	found, err := b.Exists(r.Context(), url)
	if err == nil {
		httpbody.WriteJSON(w, http.StatusOK, found)
	}
	return err
}

func (x Relay) get(w http.ResponseWriter, r *http.Request) error {
	b, url, err := x.object(r.Context(), r.URL.Query().Get("key"))
	if err != nil {
		return err
	}
	resp, err := b.Open(r.Context(), url)
	if err != nil {
		return err
	}
	w.Header().Set(hashHeader, resp.Header.Get(hashHeader))
	httpbody.SendFile(w, r, resp.Body, x.Log)
	return nil
}

// put keeps an object that exists, so a rollback gets the image that ran. The bucket checks the size and the hash.
func (x Relay) put(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	hash := query.Get("sha256")
	size, err := strconv.ParseInt(query.Get("size"), 10, 64)
	if err != nil || size <= 0 || !validHash.MatchString(hash) {
		return kind.Refuse(http.StatusBadRequest, "", "%s needs the file's size and sha256", api.PathImageObject)
	}
	b, url, err := x.object(r.Context(), query.Get("key"))
	if err != nil {
		return err
	}
	role := x.RoleOf(r)
	if !role.Includes(api.Operator) && !previewKey.MatchString(query.Get("key")) {
		return kind.Refuse(http.StatusForbidden, "Use `devctl deploy --as NAME`, or ask an admin for the role operator.",
			"the role %s may only upload the images of environments", role)
	}
	found, err := b.Exists(r.Context(), url)
	if err == nil && !found {
		header := http.Header{"Content-Type": {"application/gzip"}, hashHeader: {hash}}
		err = b.Put(r.Context(), url, header, httpbody.Reader(w, http.MaxBytesReader(w, r.Body, size)), size, hash)
	}
	if err == nil {
		httpbody.WriteJSON(w, http.StatusOK, struct{}{})
	}
	return err
}
