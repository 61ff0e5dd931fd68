package clitest

import (
	"context"
	"slices"

	"devctl/api"
	"devctl/internal/base/lists"
)

// fakeUsage answers requests for the nodes' counters.
type fakeUsage struct {
	OnUsage   func() (map[string]api.NodeUsage, error)
	UptimesOf map[string]api.Uptimes     // by node
	SizesOf   map[string]api.VolumeSizes // by node
	// UnwrittenVolumes have nothing that a service has written.
	UnwrittenVolumes []string
}

func (f *fakeUsage) Usage(context.Context) (map[string]api.NodeUsage, error) {
	if f.OnUsage == nil {
		return nil, nil
	}
	return f.OnUsage()
}

func (f *fakeUsage) Uptimes(context.Context, string) (map[string]api.Uptimes, error) {
	return f.UptimesOf, nil
}

func (f *fakeUsage) VolumeSizes(context.Context) (map[string]api.VolumeSizes, error) {
	return f.SizesOf, nil
}

func (f *fakeUsage) Unwritten(_ context.Context, volumes []string) ([]string, error) {
	return lists.Filter(volumes, func(name string) bool { return slices.Contains(f.UnwrittenVolumes, name) }), nil
}

func (c *fakeCluster) ListRedis(ctx context.Context) ([]api.RedisServerStatus, error) {
	return c.RedisServers(ctx, "")
}

func (c *fakeCluster) Inventory(context.Context) (all api.Inventory, err error) {
	if c.Desired != nil {
		for _, s := range c.Desired.Services {
			all.Services = append(all.Services, s.Outline())
		}
	}
	for _, a := range c.Assigned {
		if a.Instance != nil {
			all.Instances = append(all.Instances, api.InstanceStatus{Service: a.Service, Number: a.Instance.Number, Node: a.Node, Unit: a.Unit})
		}
	}
	return all, c.Deaf
}
