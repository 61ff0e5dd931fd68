package apply

import (
	"context"
	"fmt"

	"devctl/internal/cli/session"
	"devctl/internal/kinds/maintenance/patching"
	"devctl/internal/ops"
	"devctl/internal/ops/outdated"
	"devctl/internal/ops/specedit"
	"devctl/stacks"
)

// IsUp reports whether an update of the stack has ever finished.
func IsUp(ctx context.Context, sess *session.Session, stack string) bool {
	last, err := session.ReadOutputs(ctx, sess, stack)
	return err == nil && last != nil
}

// withNewestCoreOS replaces an old release of Fedora CoreOS in the spec of a stack that has no machines yet. A later
// change would replace all of them.
func withNewestCoreOS(ctx context.Context, sess *session.Session, spec *stacks.Spec, hasPlan bool) (*stacks.Spec, error) {
	key, release := spec.CoreOS()
	days, old := patching.CoreOSAge(release, sess.Now())
	if !old || IsUp(ctx, sess, spec.Stack) {
		return spec, nil
	}
	if begun, err := sess.HasResources(ctx); err != nil || begun {
		return spec, err
	}

	age := fmt.Sprintf("the spec's release of Fedora CoreOS is %d days old", days)
	newer, err := outdated.NewerCoreOS(ctx, spec, sess.Newest, sess.Warnf)
	if err != nil {
		err = fmt.Errorf("nothing was changed: %s, and devctl cannot find a newer one: %w", age, err)
		return nil, ops.WithNext(err, "write a newer one into "+key+", or keep this one with %s", "up --allow-old-coreos")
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
	sess.Say("Wrote a newer release of Fedora CoreOS to %s. Commit that file.", changed[0])
	return sess.Spec()
}
