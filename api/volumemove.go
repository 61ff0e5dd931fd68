package api

import (
	"context"
	"net/http"
)

// PathVolumeMove changes the node of volumes.
const PathVolumeMove = "/v1/volume/move" // POST MoveRequest → Drop, PUT MoveRequest → nothing

// MoveRequest moves volumes to another node.
type MoveRequest struct {
	Names []string `json:"names"`
	From  string   `json:"from"`
	To    string   `json:"to"`
	// Deployed is the revision before the copy. The services of another one may have written since.
	Deployed string `json:"deployed"`
	// Check only asks whether the move is possible.
	Check bool `json:"check,omitempty"`
}

// StartMove lets the controllers stop the services of volumes, and copy these to another node. Drops shows the progress.
func (c *Client) StartMove(ctx context.Context, req MoveRequest) (Drop, error) {
	return c.ask[Drop](ctx, "move volumes", http.MethodPost, PathVolumeMove, req)
}

// MoveVolumes says that another node already has the data. It changes the node of all these volumes or of none.
func (c *Client) MoveVolumes(ctx context.Context, req MoveRequest) error {
	return wrap("move volumes", c.call(ctx, http.MethodPut, PathVolumeMove, req, &struct{}{}))
}
