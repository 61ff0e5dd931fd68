package clitest

import (
	"context"
	"io"
	"net/http"

	"devctl/api"
)

// Forward answers as the controllers of the first releases do. test/e2e has real connections.
func (*fakeCluster) Forward(context.Context, api.ForwardRequest) (io.ReadWriteCloser, error) {
	return nil, &api.Error{Status: http.StatusNotFound, Message: "there is no " + api.PathForward}
}
