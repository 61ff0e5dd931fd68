package upcmd

import (
	"context"

	"devctl/internal/cli/session"
	"devctl/stacks"
)

// prepare checks that this project and this devctl may update the stack, and adds the key of its variables to the spec.
func prepare(ctx context.Context, d *session.Session, spec *stacks.Spec, opts Options) error {
	if err := d.CheckNameFree(ctx, spec.Stack); err != nil {
		return err
	}
	if err := refuseExample(ctx, d, spec); err != nil {
		return err
	}
	if opts.rebuild != nil { // a lost stack has no machines to keep, and gets the key in its backup
		return nil
	}
	if err := refuseExpiringState(ctx, d, spec); err != nil {
		return err
	}
	if !opts.newBuild {
		if err := d.CheckBuild(ctx, spec.Stack); err != nil {
			return err
		}
	}
	return d.AdoptVariables(ctx, spec)
}

// refuseExample refuses to create a stack with the placeholders of an example. An existing stack only gets warnings.
func refuseExample(ctx context.Context, d *session.Session, spec *stacks.Spec) error {
	problems := spec.ExampleValues()
	if len(problems) == 0 || isUp(ctx, d, spec.Stack) {
		return nil
	}
	return &stacks.SpecError{Problems: problems, Next: "replace these values, and run the command again"}
}

// refuseExpiringState refuses to create a stack whose state the backups' rule would delete. An existing stack only gets
// a warning, also if an interrupted update has left its outputs incomplete.
func refuseExpiringState(ctx context.Context, d *session.Session, spec *stacks.Spec) error {
	problems := spec.StateAmongBackups()
	if len(problems) == 0 {
		return nil
	}
	if last, err := session.ReadOutputs(ctx, d, spec.Stack); err != nil || last != nil {
		return nil
	}
	return &stacks.SpecError{Problems: problems, Next: "name another bucket, and run the command again"}
}

// isUp reports whether an update of the stack has ever finished.
func isUp(ctx context.Context, d *session.Session, stack string) bool {
	last, err := session.ReadOutputs(ctx, d, stack)
	return err == nil && last != nil
}

// warnOfBuild says why a preview replaces all machines.
func warnOfBuild(ctx context.Context, d *session.Session, stack string) {
	if err := d.CheckBuild(ctx, stack); err != nil {
		d.Warnf("%s. Only %s does that.", err, d.Command("up --new-build"))
	}
}
