package api

import (
	"context"
	"net/http"
	"net/url"
)

// PathUnwritten says which of the volumes in the query's `name` have nothing that a service has written.
const PathUnwritten = "/v1/volume/unwritten" // GET → []string; an agent answers for its own

// LeftData is a volume or a database that a service no longer gets after a change. The data itself stays.
type LeftData struct {
	Name string `json:"name"` // with which users allow the change
	Text string `json:"text"` // says what happens
}

// UnwrittenURI returns the request to PathUnwritten for these volumes.
func UnwrittenURI(volumes []string) string {
	return PathUnwritten + "?" + url.Values{"name": volumes}.Encode()
}

// Unwritten returns those of the volumes that are known to have nothing that a service has written.
func (c *Client) Unwritten(ctx context.Context, volumes []string) ([]string, error) {
	return c.ask[[]string](ctx, "find the unwritten volumes", http.MethodGet, UnwrittenURI(volumes), nil)
}
