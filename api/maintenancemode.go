package api

import (
	"context"
	"net/http"
)

// PathMaintenanceMode answers GET, and PUT with a MaintenanceModeRequest. The answer is a MaintenanceMode.
const PathMaintenanceMode = "/v1/maintenance-mode"

// MaintenanceModeRequest lets the proxies answer visitors with status 503 and a page, or ends that.
type MaintenanceModeRequest struct {
	On bool `json:"on"`
	// Hosts are hostnames of services. Without any, it is about all of the request's app, or else all of the stack.
	Hosts   []string `json:"hosts,omitempty"`
	Message string   `json:"message,omitempty"` // plain text
	// KeyHash is the SHA-256, in hexadecimal, of the key with which the team still reaches the services.
	KeyHash string `json:"keyHash,omitempty"`
}

// MaintenanceMode says which hostnames show the page.
type MaintenanceMode struct {
	Hosts   []string `json:"hosts"`
	Changed []string `json:"changed,omitempty"` // the hostnames that a request has switched on or off
	Waiting []string `json:"waiting,omitempty"` // the nodes whose proxies have yet to follow
}

// MaintenancePage is the maintenance mode of a hostname. Without a Host, it applies to all of an App, or else of the stack.
type MaintenancePage struct {
	Host    string `json:"host,omitempty"`
	App     string `json:"app,omitempty"`
	Message string `json:"message,omitempty"`
	KeyHash string `json:"keyHash,omitempty"`
}

// SetMaintenanceMode returns before the proxies have followed.
func (c *Client) SetMaintenanceMode(ctx context.Context, req MaintenanceModeRequest) (MaintenanceMode, error) {
	return c.ask[MaintenanceMode](ctx, "switch the maintenance mode", http.MethodPut, PathMaintenanceMode, req)
}

// MaintenanceMode returns which hostnames show the page.
func (c *Client) MaintenanceMode(ctx context.Context) (MaintenanceMode, error) {
	return c.ask[MaintenanceMode](ctx, "read the maintenance mode", http.MethodGet, PathMaintenanceMode, nil)
}
