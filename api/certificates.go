package api

import (
	"context"
	"net/http"
)

// PathCertificateRetry takes a POST with a CertificateRetry.
const PathCertificateRetry = "/v1/certificates/retry"

// CertificateRetry names the hosts whose failed orders should be repeated.
type CertificateRetry struct {
	Hosts []string `json:"hosts"`
}

// RetryCertificates ends the pause after failed orders, as far as the issuer's limits allow. It ignores other hosts.
func (c *Client) RetryCertificates(ctx context.Context, req CertificateRetry) error {
	return wrap("order certificates again", c.call(ctx, http.MethodPost, PathCertificateRetry, req, &struct{}{}))
}
