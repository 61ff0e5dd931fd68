package api

import (
	"context"
	"net/http"
	"net/url"
)

// PathTurn grants the permission to take nodes down.
const PathTurn = "/v1/turn" // PUT TurnRequest → TurnResponse, DELETE ?node= → nothing

// TurnRequest is the body of PUT /v1/turn. It replaces the caller's earlier turns for nodes of the same roles.
type TurnRequest struct {
	Nodes []string `json:"nodes,omitempty"` // that go down together
	// Creates are nodes that get a new machine from the caller. The controllers then do not create one themselves.
	Creates []string `json:"creates,omitempty"`
}

// TurnResponse is the response of PUT /v1/turn.
type TurnResponse struct {
	Granted    bool     `json:"granted"`
	Objections []string `json:"objections,omitempty"` // why not, for users
	Final      bool     `json:"final,omitempty"`      // waiting does not help
}

// TakeTurn asks whether nodes may go down now. While they have their turn, the controllers start no reboot and no
// fault, and raise no alarm for them. It ends with their machines, with EndTurn, or after 30 minutes.
func (c *Client) TakeTurn(ctx context.Context, req TurnRequest) (TurnResponse, error) {
	return c.ask[TurnResponse](ctx, "ask whether a node may go down", http.MethodPut, PathTurn, req)
}

// EndTurn ends the turn of a node that keeps its machine.
func (c *Client) EndTurn(ctx context.Context, node string) error {
	path := PathTurn + "?node=" + url.QueryEscape(node)
	return wrap("end the turn of "+node, c.call(ctx, http.MethodDelete, path, struct{}{}, &struct{}{}))
}
