package digitalocean

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"github.com/hashicorp/go-retryablehttp"
)

const maxText = 1 << 20 // bytes

// objects retries like godo, which has no calls for Spaces.
var objects = &retryablehttp.Client{
	HTTPClient: http.DefaultClient, RetryMax: retries, RetryWaitMin: firstPause, RetryWaitMax: longestPause,
	CheckRetry: retryablehttp.DefaultRetryPolicy, Backoff: retryablehttp.DefaultBackoff, ErrorHandler: retryablehttp.PassthroughErrorHandler,
}

// Read returns the text of an object that machines may read without credentials. found is false if the object does not
// exist.
func Read(ctx context.Context, object string) (text string, found bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	resp, err := Open(ctx, object)
	if errors.Is(err, statusError(http.StatusNotFound)) || errors.Is(err, statusError(http.StatusForbidden)) { // forbidden if machines may not list the Space
		return "", false, nil
	}
	var body []byte
	if err == nil {
		defer func() { _ = resp.Body.Close() }()
		body, err = io.ReadAll(io.LimitReader(resp.Body, maxText))
	}
	if err != nil {
		return "", false, fmt.Errorf("read %s: %w", object, err)
	}
	return string(body), true, nil
}

// Open requests an object that machines may read without credentials. Its content may be large, so it arrives while the
// caller reads the body, until ctx ends. The caller closes the body. Errors do not contain the URL, because a signed one
// is a secret.
func Open(ctx context.Context, object string) (*http.Response, error) {
	req, err := retryablehttp.NewRequestWithContext(ctx, http.MethodGet, object, nil)
	var resp *http.Response
	if err == nil {
		resp, err = objects.Do(req)
	}
	if about, ok := errors.AsType[*url.Error](err); ok {
		err = about.Err
	}
	if err == nil && resp.StatusCode != http.StatusOK {
		_ = resp.Body.Close()
		return nil, statusError(resp.StatusCode)
	}
	return resp, err
}
