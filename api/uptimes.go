package api

import (
	"context"
	"net/http"
	"net/url"
	"time"
)

// PathUptimes says how long the instances of a service have run.
const PathUptimes = "/v1/uptimes" // GET ?service=NAME → Uptimes by node; an agent answers with its own

// Uptimes has the Uptime of instances, by unit.
type Uptimes map[string]Uptime

// Uptime is the history of an instance since it was deployed, since a user restarted it, or since its node started.
type Uptime struct {
	Started  time.Time `json:"started,omitzero"` // of its container; zero if none runs
	Restarts int       `json:"restarts"`
	LastExit Exit      `json:"lastExit,omitzero"`
}

// Exit is the end of a container that no user has asked for.
type Exit struct {
	Time  time.Time `json:"time"`
	Cause string    `json:"cause"` // follows the instance's name: "exited with code 1 after 6s"
}

// Uptimes returns those of a service on each node that answers, by the node's name.
func (c *Client) Uptimes(ctx context.Context, service string) (map[string]Uptimes, error) {
	path := PathUptimes + "?service=" + url.QueryEscape(service)
	return c.ask[map[string]Uptimes](ctx, "get the uptimes of "+service, http.MethodGet, path, nil)
}
