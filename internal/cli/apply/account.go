package apply

import (
	"context"
	"errors"
	"fmt"

	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
)

// CreateStateBucket creates the bucket and the key for the state of the selected cloud stack, if that bucket is
// missing. It leaves all other problems to the checks that follow.
func CreateStateBucket(ctx context.Context, sess *session.Session) error {
	spec, err := sess.Spec()
	if err != nil || !spec.Facts().Rented || spec.State.Backend == "" || len(spec.ExampleValues()) > 0 {
		return nil
	}
	if _, err := sess.State(ctx, spec.Stack, false); !errors.Is(err, engine.ErrNoBucket) {
		return nil
	}

	steps, err := clouds.PlanState(ctx, spec)
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	return SetUp(ctx, sess, steps)
}

// SetUp shows the steps that prepare an account, asks, and runs them.
func SetUp(ctx context.Context, sess *session.Session, steps []driver.Step) error {
	grid := output.NewGrid()
	var changes []driver.Step
	var warnings []string
	for _, step := range steps {
		grid.Row(string(step.Action), step.What, step.Details)
		for _, text := range step.Warnings {
			warnings = append(warnings, sess.ErrStyle().Warn("warning: ")+text+".")
		}
		if step.Action != driver.Keep {
			changes = append(changes, step)
		}
	}
	if err := output.WriteLines(sess.Streams.Err, append(grid.Lines(), warnings...)); err != nil || len(changes) == 0 {
		return err
	}
	if err := sess.Prompt().Confirm(ctx, "Make these changes to the account?"); err != nil {
		return err
	}
	for _, step := range changes {
		if err := step.Run(ctx); err != nil {
			return ops.WithNext(fmt.Errorf("%s %s: %w", step.Action, step.What, err), "run the command again to continue")
		}
	}
	return nil
}
