package clitest

import (
	"context"
	"net/http"

	"devctl/api"
)

// Relay answers like controllers that know no path.
func (*fakeCluster) Relay(_ context.Context, _, uri string, _ []byte) (*http.Response, error) {
	return nil, &api.Error{Status: http.StatusNotFound, Message: "there is no " + uri}
}
