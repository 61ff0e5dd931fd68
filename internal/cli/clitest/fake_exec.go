package clitest

import (
	"context"
	"io"
	"net/http"

	"devctl/api"
)

// errNoRelay is the answer of controllers that reach neither the agents nor the bucket. test/e2e and package imagerelay test real ones.
var errNoRelay = &api.Error{Status: http.StatusNotImplemented, Message: "the fake relays nothing"}

func (*fakeCluster) Exec(context.Context, api.ExecRequest) (io.ReadWriteCloser, error) {
	return nil, errNoRelay
}

func (*fakeCluster) HasImageObject(context.Context, string) (bool, error) { return false, errNoRelay }

func (*fakeCluster) OpenImageObject(context.Context, string) (*http.Response, error) {
	return nil, errNoRelay
}

func (*fakeCluster) PutImageObject(context.Context, api.ImageObject, io.ReaderAt) error {
	return errNoRelay
}
