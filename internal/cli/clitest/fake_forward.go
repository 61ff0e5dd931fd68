package clitest

import (
	"context"
	"io"

	"devctl/api"
)

// Forward fails. test/e2e has real connections.
func (*fakeCluster) Forward(context.Context, api.ForwardRequest) (io.ReadWriteCloser, error) {
	return nil, errNoRelay
}
