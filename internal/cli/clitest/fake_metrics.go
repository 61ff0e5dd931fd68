package clitest

import (
	"context"
	"io"
	"net/http"

	"devctl/api"
)

// Metrics answers as the controllers of the first releases do. test/e2e has real metrics.
func (*fakeCluster) Metrics(context.Context, string, string) (io.ReadCloser, error) {
	return nil, &api.Error{Status: http.StatusNotFound, Message: "there is no " + api.PathMetrics}
}
