package bundle

import (
	"context"
	"errors"
	"io"
	"net/http"
	"strings"

	"devctl/api"
)

// Controllers reach the images of services in their stack's bucket.
type Controllers interface {
	HasImageObject(ctx context.Context, key string) (bool, error)
	OpenImageObject(ctx context.Context, key string) (*http.Response, error)
	PutImageObject(ctx context.Context, o api.ImageObject, content io.ReaderAt) error
}

// Buckets returns the client for the buckets in a region of a cloud.
type Buckets = func(ctx context.Context, cloud api.Platform, region string) (Client, error)

// Through returns clients for the bucket of one stack that need no credentials for its cloud. They only use direct if
// the controllers have no access.
func Through(c Controllers, direct Buckets) Buckets {
	return func(ctx context.Context, cloud api.Platform, region string) (Client, error) {
		_, err := c.HasImageObject(ctx, api.BucketServices+"/"+api.ImageArchive("any"))
		refusal, refused := errors.AsType[*api.Error](err)
		if refused && refusal.Status == http.StatusNotImplemented {
			return direct(ctx, cloud, region)
		}
		return relayed{c}, err
	}
}

// Relayed is Through for a stack whose images only the controllers reach.
func Relayed(c Controllers) Buckets {
	return func(context.Context, api.Platform, string) (Client, error) { return relayed{c}, nil }
}

type relayed struct{ Controllers }

func keyOf(object string) string {
	_, key, _ := strings.Cut(strings.TrimPrefix(object, "s3://"), "/")
	return key
}

func (r relayed) Exists(ctx context.Context, object string) (bool, error) {
	return r.HasImageObject(ctx, keyOf(object))
}

func (r relayed) Open(ctx context.Context, object string) (*http.Response, error) {
	return r.OpenImageObject(ctx, keyOf(object))
}

func (r relayed) Put(ctx context.Context, object string, _ http.Header, body io.Reader, size int64, hash string) error {
	file, ok := body.(io.ReaderAt)
	if !ok {
		return errors.New("an upload through the controllers needs a file")
	}
	return r.PutImageObject(ctx, api.ImageObject{Key: keyOf(object), Size: size, SHA256: hash}, file)
}
