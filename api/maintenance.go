package api

import (
	"context"
	"net/http"
	"time"
)

// PathMaintenance updates and reboots the user's own servers. Agents have this path too, for the controllers.
const PathMaintenance = "/v1/maintenance" // GET → MaintenancePlan, POST MaintenanceRequest → Maintenance, DELETE → nothing

// System is what a server reports about its operating system.
type System struct {
	Release string `json:"release"` // as in os-release, for example debian 13
	Boot    string `json:"boot"`    // differs after each boot
	// RebootDue is when an update was installed that only a reboot puts into use.
	RebootDue time.Time `json:"rebootDue,omitzero"`
	// Stopping is set while a shutdown waits until the server has handed over its work.
	Stopping bool `json:"stopping,omitempty"`
	// Schedule says who starts its updates: "window" or "server". It is empty before version 0.6.
	Schedule string `json:"schedule,omitempty"`
	SystemUpdates
}

// SystemUpdates is what a server knows about its security updates.
type SystemUpdates struct {
	Checked      time.Time `json:"checked,omitzero"` // when it last got its lists of packages, or first tried to
	Pending      int       `json:"pending,omitempty"`
	PendingSince time.Time `json:"pendingSince,omitzero"`
	// Installed is the ID of the last maintenance whose installation has ended. Failure says why it has failed.
	Installed string `json:"installed,omitempty"`
	Failure   string `json:"failure,omitempty"`
	// FailedSources names the package sources that gave it no list at the last try.
	FailedSources string `json:"failedSources,omitempty"`
}

// MaintenanceRequest is the body of POST /v1/maintenance.
type MaintenanceRequest struct {
	ID      string   `json:"id"`                // a repeated request starts nothing
	Servers []string `json:"servers,omitempty"` // all if it is empty
	// Update means that each server installs its security updates, and only reboots if they need it.
	Update bool `json:"update,omitempty"`
}

// MaintenancePlan is the response of GET /v1/maintenance.
type MaintenancePlan struct {
	// Downtime says for each server what its reboot interrupts, one clause each.
	Downtime map[string][]string `json:"downtime"`
}

// MaintenanceStep is how far the turn of a server has got.
type MaintenanceStep string

// The steps of a turn, in their order.
const (
	StepWait    MaintenanceStep = "wait"    // until the stack is healthy; the server is not touched yet
	StepInstall MaintenanceStep = "install" // security updates
	StepLeave   MaintenanceStep = "leave"   // other servers take its clients, services and primaries
	StepReboot  MaintenanceStep = "reboot"
	StepReturn  MaintenanceStep = "return" // until all copies are in sync again
)

// Maintenance updates or reboots servers, one at a time. The controllers store each step before they take it, so the
// next leader continues.
type Maintenance struct {
	ID        string    `json:"id"`
	Update    bool      `json:"update,omitempty"`    // as in a request
	Scheduled bool      `json:"scheduled,omitempty"` // the spec's window has started it
	Window    time.Time `json:"window,omitzero"`     // the start of the last window that has started one
	// Broken are the services that were not ready before its first turn. It does not wait for them.
	Broken []string `json:"broken,omitempty"`
	// Unpatched are the servers that got no list of security updates. The others still have their turns.
	Unpatched []string `json:"unpatched,omitempty"`

	Queue   []string        `json:"queue,omitempty"` // the servers that are left; the first one has its turn
	Step    MaintenanceStep `json:"step,omitempty"`
	Since   time.Time       `json:"since,omitzero"`    // the start of the step
	Waits   string          `json:"waits,omitempty"`   // what the step waits for
	Machine string          `json:"machine,omitempty"` // the ID of that server when its turn began
	Boot    string          `json:"boot,omitempty"`    // and its System.Boot

	Done    []string  `json:"done,omitempty"` // a sentence for each finished turn
	Ended   time.Time `json:"ended,omitzero"`
	Problem string    `json:"problem,omitempty"` // why it has ended before its last turn did, or has left servers unpatched
}

// Server returns the one that has its turn, or "" unless the maintenance is in progress. m may be nil.
func (m *Maintenance) Server() string {
	if m == nil || !m.Ended.IsZero() || len(m.Queue) == 0 {
		return ""
	}
	return m.Queue[0]
}

// Resting returns the server that others must work for, or "".
func (m *Maintenance) Resting() string {
	if m.Server() == "" || m.Step != StepLeave && m.Step != StepReboot {
		return ""
	}
	return m.Server()
}

// PlanMaintenance returns what a reboot of each server would interrupt.
func (c *Client) PlanMaintenance(ctx context.Context) (MaintenancePlan, error) {
	return c.ask[MaintenancePlan](ctx, "plan the reboots", http.MethodGet, PathMaintenance, nil)
}

// StartMaintenance starts a maintenance, which the controllers continue by themselves. Status.Maintenance shows its progress.
func (c *Client) StartMaintenance(ctx context.Context, req MaintenanceRequest) (Maintenance, error) {
	return c.ask[Maintenance](ctx, "start the reboots", http.MethodPost, PathMaintenance, req)
}

// CancelMaintenance ends the maintenance in progress, or forgets why the last one has failed.
func (c *Client) CancelMaintenance(ctx context.Context) error {
	return wrap("cancel the reboots", c.call(ctx, http.MethodDelete, PathMaintenance, struct{}{}, &struct{}{}))
}
