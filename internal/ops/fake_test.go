package ops_test

import (
	"context"
	"fmt"
	"time"

	"devctl/api"
	"devctl/internal/ops"
)

// controllers are simulated controllers. Each request for the status gets the next one. The last one is repeated a few
// times, and then there is no answer.
type controllers struct {
	ops.Controllers // nil: a test that needs more methods fails
	statuses        []api.Status
	assigned        api.Assigned
	scale           api.WorkersResponse
	needing         []api.RedisServerStatus // each request gets the next one, and then none
	repeated        int
	refuse          error // of all changes
}

func (c *controllers) Close() {}

func (c *controllers) Status(ctx context.Context) (api.Status, error) {
	st := c.statuses[0]
	if len(c.statuses) > 1 {
		c.statuses = c.statuses[1:]
	} else if c.repeated++; c.repeated > 3 {
		<-ctx.Done()
		return api.Status{}, ctx.Err()
	}
	return st, nil
}

func (c *controllers) Assignments(context.Context) (api.Assigned, error) { return c.assigned, nil }

func (c *controllers) ServersNeeding(context.Context, string) (next []api.RedisServerStatus, err error) {
	if len(c.needing) > 0 {
		next, c.needing = c.needing[:1], c.needing[1:]
	}
	return next, nil
}

func (c *controllers) UnknownField(context.Context, api.Deployment) string { return "" }

func (c *controllers) Workers(context.Context, api.WorkersRequest) (api.WorkersResponse, error) {
	return c.scale, c.refuse
}

func (c *controllers) Volume(_ context.Context, req api.VolumeRequest) error {
	if c.refuse != nil {
		return c.refuse
	}
	if c.assigned.Volumes[req.Name] = req.Node; req.Node == "" {
		delete(c.assigned.Volumes, req.Name)
	}
	return nil
}

// log collects what an operation shows.
type log []string

func (l *log) Start(title string)             { *l = append(*l, title) }
func (l *log) Wait(string)                    {}
func (l *log) Done(text string)               { *l = append(*l, text) }
func (l *log) say(format string, args ...any) { *l = append(*l, fmt.Sprintf(format, args...)) }

// stackOf returns a stack with these controllers, on which no wait takes time.
func stackOf(c *controllers) (ops.Stack, *log) {
	var shown log
	after := func(time.Duration) <-chan time.Time {
		passed := make(chan time.Time)
		close(passed)
		return passed
	}
	return ops.Stack{Name: "local", API: c, After: after, Say: shown.say, Show: &shown}, &shown
}
