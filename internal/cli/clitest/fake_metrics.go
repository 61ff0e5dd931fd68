package clitest

import (
	"context"
	"io"
)

// Metrics fails. test/e2e has real metrics.
func (*fakeCluster) Metrics(context.Context, string, string) (io.ReadCloser, error) {
	return nil, errNoRelay
}
