package aws

import (
	"context"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
	"github.com/aws/aws-sdk-go-v2/service/s3"
)

// proxySafeSigner leaves Accept-Encoding unsigned, because Google's store and proxies such as Cloudflare change it.
type proxySafeSigner struct{ s3.HTTPSignerV4 }

func (s proxySafeSigner) SignHTTP(ctx context.Context, key aws.Credentials, r *http.Request,
	payloadHash, service, region string, at time.Time, options ...func(*v4.SignerOptions)) error {
	const name = "Accept-Encoding"
	if values, found := r.Header[name]; found {
		delete(r.Header, name)
		defer func() { r.Header[name] = values }()
	}
	return s.HTTPSignerV4.SignHTTP(ctx, key, r, payloadHash, service, region, at, options...)
}
