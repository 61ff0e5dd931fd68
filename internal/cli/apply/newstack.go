package apply

import (
	"context"
	"errors"
	"fmt"

	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/ops"
	"devctl/internal/ops/outdated"
	"devctl/internal/ops/specedit"
	"devctl/stacks"
)

// hasBegun reports whether an update has created any part of a stack.
func hasBegun(ctx context.Context, sess *session.Session, stack string) (bool, error) {
	if IsUp(ctx, sess, stack) {
		return true, nil
	}
	state, err := sess.State(ctx, stack, false)
	if err != nil {
		return false, err
	}

	resources, err := state.Resources(ctx)
	if errors.Is(err, engine.ErrNoStack) {
		return false, nil
	}
	return len(resources) > 0, err
}

// refuseUnsharedState refuses to create a cloud stack whose spec names no place for its state. An existing state stays
// where it is.
func refuseUnsharedState(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	problems := spec.UnsharedState()
	if len(problems) == 0 {
		return nil
	}
	if begun, err := hasBegun(ctx, sess, spec.Stack); err != nil || begun {
		return err
	}

	next := "change the spec, and run the command again; if the stack runs already, " +
		sess.Command("stack import FILE") + " takes its state from another machine"
	return &stacks.SpecError{Problems: problems, Next: next}
}

// withNewestCoreOS replaces an old release of Fedora CoreOS in the spec of a stack that has no machines yet. A later
// change would replace all of them.
func withNewestCoreOS(ctx context.Context, sess *session.Session, spec *stacks.Spec, hasPlan bool) (*stacks.Spec, error) {
	_, release := spec.CoreOS()
	days, old := patching.CoreOSAge(release, sess.Now())
	if !old || len(spec.ExampleValues()) > 0 {
		return spec, nil
	}
	if begun, err := hasBegun(ctx, sess, spec.Stack); err != nil || begun {
		return spec, err
	}

	age := fmt.Sprintf("the spec's release of Fedora CoreOS is %d days old", days)
	newer, err := outdated.NewerCoreOS(ctx, spec, sess.Newest)
	if err != nil {
		sess.Warnf("%s, and devctl cannot find a newer one: %s.", age, err)
	}
	if newer == "" {
		return spec, nil
	}

	// A saved plan has the old release. A job in CI forgets the new one, so its next run would go back.
	if hasPlan || sess.Getenv("CI") != "" {
		err := fmt.Errorf("nothing was changed: %s, and lacks security updates", age)
		return nil, ops.WithNext(err, "run %s, and commit the spec", "outdated --update")
	}

	project, _, err := sess.Project()
	if err != nil {
		return nil, err
	}
	changed, err := specedit.Update(project, spec, nil, newer)
	if err != nil {
		return nil, err
	}
	sess.Say("Wrote the newest release of Fedora CoreOS to %s. Commit that file.", changed[0])
	return sess.CheckedSpec()
}
