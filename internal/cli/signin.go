package cli

import (
	"context"
	"errors"

	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
)

// newSession returns what keeps a command's sign-ins. Its questions end with ctx.
func (d *deps) newSession(ctx context.Context) *driver.Session {
	if !d.streams.InTerminal || !d.streams.ErrTerminal {
		return &driver.Session{}
	}
	return &driver.Session{Ask: func(question string) (string, error) {
		if d.shown != nil {
			defer d.shown.Pause()()
		}
		answer, err := askHidden(ctx, d, question)
		if errors.As(err, new(*cancelledError)) { // a long command may have changed something before it asks again
			err = &cancelledError{what: "no code for the sign-in"}
		}
		return answer, err
	}}
}

// inSession gives the command's session to a context from elsewhere, such as a request of Pulumi.
func (d *deps) inSession(ctx context.Context) context.Context {
	return driver.WithSession(ctx, driver.SessionOf(d.hard))
}

// signIn returns the credentials that Pulumi needs and cannot get itself, as environment variables.
func (d *deps) signIn(ctx context.Context, o engine.Options) ([]string, error) {
	spec := &stacks.Spec{}
	if project, err := stacks.FindProject(d.global.dir); err == nil && o.Download { // without plugins, Pulumi only uses the state
		if found, err := project.Load(o.Stack); err == nil {
			spec = found
		}
	}
	return clouds.Environment(d.inSession(ctx), spec, o.Backend, o.SecretsProvider)
}
