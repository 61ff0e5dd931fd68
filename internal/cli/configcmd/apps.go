package configcmd

import (
	"context"
	"errors"

	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/stacks"
)

// checkApp checks the Compose files of an app, and what its stack would refuse.
func checkApp(ctx context.Context, sess *session.Session) error {
	_, spec, err := sess.Files()
	if err != nil {
		return err
	}
	if _, err := loadServices(sess, spec); err != nil {
		return err
	}
	sess.SayNotes(spec)
	if err := checkAppRefusals(ctx, sess, spec); err != nil {
		return err
	}
	sess.Say("The files of %s are valid.", sess.Subject())
	return nil
}

func checkAppRefusals(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	stack, err := sess.Connected(sess.Access.Outputs())
	if err != nil {
		return err
	}
	defer stack.API.Close()
	found := sess.Services().RedeployServices(ctx, spec, stack)
	if found.Unknown != "" {
		sess.Say("This does not check whether the stack accepts the services: %s.", found.Unknown)
	}
	if err := errors.Join(lists.Map(found.Obstacles, errors.New)...); err != nil {
		return ops.WithNext(&ops.InputError{Err: err}, "solve this, and run %s again", "config check")
	}
	return found.Incompatible
}
