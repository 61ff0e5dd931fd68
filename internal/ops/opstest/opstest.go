// Package opstest simulates controllers for the tests of operations.
package opstest

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"devctl/api"
	"devctl/internal/kinds/maintenance/disruption"
	"devctl/internal/ops"
	"devctl/stacks"
)

// Controllers are simulated controllers. Each request for the status gets the next one. The last one is repeated a few
// times, and then there is no answer.
type Controllers struct {
	ops.Controllers // nil: a test that needs more methods fails
	Statuses        []api.Status
	Assigned        api.Assigned
	Scale           api.WorkersResponse
	Objections      []string // each request for a turn gets the next one; after that, the last status decides
	Jobs            Jobs
	last            api.Status
	repeated        int
	Refuse          error // of all changes
}

func (c *Controllers) Close() {}

func (c *Controllers) Status(ctx context.Context) (api.Status, error) {
	st := c.Statuses[0]
	c.last = st
	if len(c.Statuses) > 1 {
		c.Statuses = c.Statuses[1:]
	} else if c.repeated++; c.repeated > 3 {
		<-ctx.Done()
		return api.Status{}, ctx.Err()
	}
	return st, nil
}

// Events sends none.
func (c *Controllers) Events(ctx context.Context, _ int64, _ func(api.Event) error) error {
	<-ctx.Done()
	return ctx.Err()
}

func (c *Controllers) Assignments(context.Context) (api.Assigned, error) { return c.Assigned, nil }

func (c *Controllers) TakeTurn(_ context.Context, req api.TurnRequest) (answer api.TurnResponse, _ error) {
	if len(c.Objections) > 0 {
		answer.Objections, c.Objections = c.Objections[:1], c.Objections[1:]
		return answer, nil
	}
	return disruption.Stack{Status: c.last}.Answer(disruption.Update, req.Nodes...), nil
}

func (c *Controllers) EndTurn(context.Context, string) error { return nil }

// Drain answers that nothing is left on the node.
func (c *Controllers) Drain(context.Context, api.DrainRequest) (api.DrainResponse, error) {
	return api.DrainResponse{}, nil
}

func (c *Controllers) UnknownField(context.Context, api.Deployment) string { return "" }

func (c *Controllers) Workers(context.Context, api.WorkersRequest) (api.WorkersResponse, error) {
	return c.Scale, c.Refuse
}

func (c *Controllers) Volume(_ context.Context, req api.VolumeRequest) error {
	if c.Refuse != nil {
		return c.Refuse
	}
	c.Assigned.Volumes[req.Name] = req.Node
	return nil
}

// Log collects what an operation shows.
type Log []string

func (l *Log) Start(title string) { *l = append(*l, title) }

func (l *Log) Wait(string) {}

func (l *Log) Done(text string) { *l = append(*l, text) }

func (l *Log) Say(format string, args ...any) { *l = append(*l, fmt.Sprintf(format, args...)) }

// StackOf returns a stack with these controllers, on which no wait takes time.
func StackOf(c *Controllers) (ops.Stack, *Log) {
	var shown Log
	after := func(time.Duration) <-chan time.Time {
		passed := make(chan time.Time)
		close(passed)
		return passed
	}
	return ops.Stack{Name: "local", API: c, After: after, Say: shown.Say, Show: &shown}, &shown
}

// SpecText is the spec of a small local stack.
const SpecText = `config:
  devctl:provider: local
  devctl:nodes:
    main: {count: 3}
    worker: {min: 2, max: 2}
    data: {count: 3}
`

// Spec parses SpecText.
func Spec(t *testing.T) *stacks.Spec {
	t.Helper()
	s, err := stacks.Parse("Pulumi.local.yaml", []byte(SpecText), "local")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// Explained returns an error and what to do next, as devctl shows them.
func Explained(err error) string {
	if err == nil {
		return ""
	}
	text := err.Error()
	if next, ok := errors.AsType[*ops.NextError](err); ok {
		text += "\nnext: " + next.Text(func(args string) string { return "devctl " + args })
	}
	return text
}
