package clitest

import (
	"context"

	"devctl/api"
)

// SetMaintenanceMode switches the named hostnames. One proxy has yet to follow.
func (*fakeCluster) SetMaintenanceMode(_ context.Context, req api.MaintenanceModeRequest) (api.MaintenanceMode, error) {
	mode := api.MaintenanceMode{Changed: req.Hosts, Waiting: []string{"worker-1"}}
	if req.On {
		mode.Hosts = req.Hosts
	}
	return mode, nil
}

// MaintenanceMode reports that all proxies have followed.
func (*fakeCluster) MaintenanceMode(context.Context) (api.MaintenanceMode, error) {
	return api.MaintenanceMode{}, nil
}
