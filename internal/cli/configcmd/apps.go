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
func checkApp(ctx context.Context, d *session.Session) error {
	_, spec, err := d.Files()
	if err != nil {
		return err
	}
	if _, err := loadServices(d, spec); err != nil {
		return err
	}
	d.SayNotes(spec)
	if err := checkAppRefusals(ctx, d, spec); err != nil {
		return err
	}
	d.Say("The files of %s are valid.", d.Subject())
	return nil
}

func checkAppRefusals(ctx context.Context, d *session.Session, spec *stacks.Spec) error {
	stack, err := d.Connected(d.Access.Outputs())
	if err != nil {
		return err
	}
	defer stack.API.Close()
	found := d.Services().RedeployServices(ctx, spec, stack)
	if found.Unknown != "" {
		d.Say("This does not check whether the stack accepts the services: %s.", found.Unknown)
	}
	if err := errors.Join(lists.Map(found.Obstacles, errors.New)...); err != nil {
		return ops.WithNext(&ops.InputError{Err: err}, "solve this, and run %s again", "config check")
	}
	return found.Incompatible
}
