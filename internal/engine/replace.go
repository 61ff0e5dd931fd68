package engine

import (
	"context"
	"io"

	"github.com/pulumi/pulumi/sdk/v3/go/auto"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/events"
	"github.com/pulumi/pulumi/sdk/v3/go/auto/optup"
)

// Replace is Up with a refresh. It also replaces the resources with this name, even if they have not changed.
func (s *Stack) Replace(ctx context.Context, name string, each func(Event)) (Summary, error) {
	call := func(ctx context.Context, stack *auto.Stack, stream chan<- events.EngineEvent, log io.Writer) error {
		_, err := stack.Up(ctx, optup.Replace([]string{"**::" + name}), optup.Refresh(),
			optup.EventStreams(stream), optup.ProgressStreams(log), optup.ErrorProgressStreams(log),
			optup.Parallel(s.options.Parallel), optup.Color("never"), optup.SuppressOutputs())
		return err
	}
	return s.run(ctx, "up", each, call)
}
