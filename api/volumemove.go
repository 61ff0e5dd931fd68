package api

import (
	"context"
	"net/http"
)

// PathVolumeMove changes the node of volumes.
const PathVolumeMove = "/v1/volume/move" // PUT MoveRequest → nothing

// MoveRequest says that another node has the data of some volumes.
type MoveRequest struct {
	Names []string `json:"names"`
	From  string   `json:"from"`
	To    string   `json:"to"`
	// Deployed is the revision before the copy. The services of another one may have written since.
	Deployed string `json:"deployed"`
	// Check only asks whether the move is possible.
	Check bool `json:"check,omitempty"`
}

// MoveVolumes changes the node of all these volumes or of none. Their services follow them.
func (c *Client) MoveVolumes(ctx context.Context, req MoveRequest) error {
	return wrap("move volumes", c.call(ctx, http.MethodPut, PathVolumeMove, req, &struct{}{}))
}
