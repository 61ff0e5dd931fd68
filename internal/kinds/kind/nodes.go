package kind

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"

	"devctl/internal/api/httpbody"
	"devctl/internal/api/nodecall"
)

// Tell posts an order to the agent of the node with this address, and waits until it is carried out.
func (c Controller) Tell[T any](ctx context.Context, address, path string, order T) error {
	body, err := json.Marshal(order)
	if err != nil {
		return fmt.Errorf("encode the order: %w", err)
	}
	request := nodecall.Request{Method: http.MethodPost, URL: nodecall.AgentURL(address, path), Body: bytes.NewReader(body), Disrupts: true}
	resp, err := request.Expect(ctx, c.Nodes, http.StatusNoContent)
	if err != nil {
		return fmt.Errorf("ask the agent: %w", err)
	}
	return resp.Body.Close()
}

// OrderRoute returns the route of an agent that answers Tell.
func OrderRoute[T any](path string, obey func(context.Context, T) error) map[string]http.Handler {
	handle := func(w http.ResponseWriter, r *http.Request) {
		var order T
		err := httpbody.ReadJSON(r, &order)
		if err == nil {
			err = obey(r.Context(), order)
		}
		if err != nil {
			http.Error(w, err.Error(), http.StatusConflict)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	}
	return map[string]http.Handler{http.MethodPost + " " + path: http.HandlerFunc(handle)}
}
