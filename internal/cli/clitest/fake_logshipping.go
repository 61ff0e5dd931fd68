package clitest

import (
	"context"

	"devctl/api"
)

// fakeLogShipping responds with what a test has prepared.
type fakeLogShipping struct{ TestedLog api.TestLogResponse }

func (f *fakeLogShipping) TestLog(context.Context) (api.TestLogResponse, error) {
	return f.TestedLog, nil
}
