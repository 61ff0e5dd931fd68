package clitest

import (
	"context"

	"devctl/api"
)

// RetryCertificates does nothing, because no order fails here.
func (*fakeCluster) RetryCertificates(context.Context, api.CertificateRetry) error { return nil }
