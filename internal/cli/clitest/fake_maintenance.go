package clitest

import (
	"context"

	"devctl/api"
)

// fakeMaintenance notes requests, and ends each one at once with the prepared outcome.
type fakeMaintenance struct {
	Downtime     map[string][]string
	Outcome      api.Maintenance
	Maintenances []api.MaintenanceRequest
	Cancelled    bool
}

func (f *fakeMaintenance) PlanMaintenance(context.Context) (api.MaintenancePlan, error) {
	return api.MaintenancePlan{Downtime: f.Downtime}, nil
}

func (f *fakeMaintenance) StartMaintenance(_ context.Context, req api.MaintenanceRequest) (api.Maintenance, error) {
	f.Maintenances = append(f.Maintenances, req)
	m := f.Outcome
	m.ID, m.Ended = req.ID, Time
	return m, nil
}

func (f *fakeMaintenance) CancelMaintenance(context.Context) error {
	f.Cancelled = true
	return nil
}
