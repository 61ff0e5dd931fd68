package kind

import (
	"context"
	"log/slog"

	"devctl/api"
)

// Command is a subcommand of devctld that the units of a kind run, for example before they stop.
type Command struct {
	Use  string // its name, and a word for each argument
	Help string
	Run  func(ctx context.Context, c Call) error
}

// Call is what a command can use on its node.
type Call struct {
	Args []string
	Log  *slog.Logger
	// Getenv returns a value of the unit's or the node's environment, or "".
	Getenv func(key string) string
	Node   func() (api.Identity, error)
	// Mains returns the main nodes as the node knows them now.
	Mains func() ([]api.Peer, error)
	// Idle frees memory before a long wait, and slows the process down until it calls Busy.
	Idle, Busy func()
	// Output runs a program and returns what it prints, also if it fails.
	Output func(ctx context.Context, name string, args ...string) (string, error)
}

// ShutsDown reports whether the whole node stops, and not only the command's unit.
func (c Call) ShutsDown(ctx context.Context) (bool, error) {
	state, err := c.Output(ctx, "systemctl", "show", "--property=SystemState", "--value")
	return state == "stopping", err
}

// UnitFailed reports whether the command runs after its unit has failed, and not after it was asked to stop.
func (c Call) UnitFailed() bool {
	result := c.Getenv("SERVICE_RESULT")
	return result != "" && result != "success"
}
