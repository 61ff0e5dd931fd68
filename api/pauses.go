package api

import (
	"context"
	"net/http"
	"time"
)

// PathPause answers PUT with a PauseRequest. The answer is the Pause.
const PathPause = "/v1/pause"

// PauseHold is how long a Pause waits for a command that no longer renews it.
const PauseHold = time.Minute

// PauseRequest stops the services that use some data while a command replaces it, and until their migrations have run again.
type PauseRequest struct {
	Cause    string   `json:"cause"`    // in words, such as "the import into shop"; it names the pause
	Services []string `json:"services"` // all that use the data, with the migrations
	// Hold keeps the migrations waiting for the PauseHold. Without it, they start from the first one.
	Hold bool `json:"hold,omitempty"`
}

// Pause keeps services stopped until their migrations have succeeded. The controllers end it.
type Pause struct {
	Cause    string   `json:"cause"`
	Services []string `json:"services,omitempty"`
	// Migrations have yet to succeed, in this order.
	Migrations []string  `json:"migrations,omitempty"`
	HeldUntil  time.Time `json:"heldUntil,omitzero"`
	// After is the number of the last run that does not count for the next migration.
	After int64 `json:"after,omitempty"`
	// Failed is set while the last run of the next migration has failed.
	Failed bool `json:"failed,omitempty"`
	// Running are the services that have yet to stop. Only the answer to a request has them.
	Running []string `json:"running,omitempty"`
}

// Pause starts, renews or releases a pause. Without migrations among its services, it does nothing.
func (c *Client) Pause(ctx context.Context, req PauseRequest) (Pause, error) {
	return c.ask[Pause](ctx, "pause the services for "+req.Cause, http.MethodPut, PathPause, req)
}
