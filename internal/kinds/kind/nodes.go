package kind

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"

	"devctl/api"
	"devctl/internal/api/httpbody"
)

// Tell posts an order to the agent of the node with this address, and waits until it is carried out.
func Tell[T any](ctx context.Context, c Controller, address, path string, order T) error {
	body, err := json.Marshal(order)
	if err != nil {
		return fmt.Errorf("encode the order: %w", err)
	}
	url := "https://" + HostPort(address, api.AgentPort) + path
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, url, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("address the agent: %w", err)
	}
	req.Close = true // a reboot would leave a dead connection for the next request
	resp, err := c.Nodes.RoundTrip(req)
	if err != nil {
		return fmt.Errorf("reach the agent: %w", err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusNoContent {
		text, _ := io.ReadAll(io.LimitReader(resp.Body, 1024)) // the status says enough
		return fmt.Errorf("the agent answers %s: %q", resp.Status, bytes.TrimSpace(text))
	}
	return nil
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
