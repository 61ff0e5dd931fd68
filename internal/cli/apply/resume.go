package apply

import (
	"context"
	"time"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/stacks"
)

// Resume starts the machines of a stack, and waits until it is healthy.
func Resume(ctx context.Context, sess *session.Session, stack string, out *stacks.Outputs, timeout time.Duration) (api.Status, error) {
	show := sess.Display()
	defer show.Close()
	show.Start("Starting stack " + stack)

	if err := sess.Host.Resume(ctx, stack); err != nil {
		return api.Status{}, err
	}

	connected, err := sess.Connected(out)
	if err != nil {
		return api.Status{}, err
	}
	defer connected.API.Close()
	status, err := connected.WaitResumed(ctx, timeout)
	if err == nil {
		show.Done("Started stack " + stack)
	}
	return status, err
}

// IsParked reports whether `stack stop` has stopped a local stack. spec may be nil.
func IsParked(ctx context.Context, sess *session.Session, spec *stacks.Spec) (bool, error) {
	if spec == nil || sess.Driver(spec.Provider).Host == nil {
		return false, nil
	}
	return sess.Host.Parked(ctx, spec.Stack)
}

// resumePatience is how long an update waits for a stopped stack to become healthy. The update may be its repair.
const resumePatience = time.Minute

// resumeIfParked starts a stopped stack, because an update must know what runs on it.
func resumeIfParked(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	if parked, err := IsParked(ctx, sess, spec); err != nil || !parked {
		return err
	}

	out, err := session.ReadOutputs(ctx, sess, spec.Stack)
	if err != nil || out == nil { // the update refuses the machines of another state
		return err
	}
	if _, err := Resume(ctx, sess, spec.Stack, out, resumePatience); err != nil && ctx.Err() == nil {
		sess.Warnf("%s", err)
	}
	return sess.CheckUpgradable(ctx) // its controllers could not answer before
}
