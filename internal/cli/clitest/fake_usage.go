package clitest

import (
	"context"

	"devctl/api"
)

// fakeUsage answers requests for the nodes' counters.
type fakeUsage struct {
	OnUsage func() (map[string]api.NodeUsage, error)
}

func (f *fakeUsage) Usage(context.Context) (map[string]api.NodeUsage, error) {
	if f.OnUsage == nil {
		return nil, nil
	}
	return f.OnUsage()
}
