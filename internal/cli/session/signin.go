package session

import (
	"context"
	"errors"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
)

// NewSignIns returns what keeps a command's sign-ins. Its questions end with ctx.
func (s *Session) NewSignIns(ctx context.Context) *driver.Session {
	if !s.Streams.InTerminal || !s.Streams.ErrTerminal {
		return &driver.Session{Keys: s.AccessKey}
	}
	return &driver.Session{Keys: s.AccessKey, Ask: func(question string) (string, error) {
		if s.shown != nil {
			defer s.shown.Pause()()
		}
		answer, err := s.Prompt().AskHidden(ctx, question)
		if errors.As(err, new(*cmdutil.CancelledError)) { // a long command may have changed something before it asks again
			err = &cmdutil.CancelledError{What: "no code for the sign-in"}
		}
		return answer, err
	}}
}

// InSession gives the command's session to a context from elsewhere, such as a request of Pulumi.
func (s *Session) InSession(ctx context.Context) context.Context {
	return driver.WithSession(ctx, driver.SessionOf(s.Hard))
}

// signIn returns the credentials that Pulumi needs and cannot get itself, as environment variables.
func (s *Session) signIn(ctx context.Context, o engine.Options) ([]string, error) {
	spec := &stacks.Spec{}
	if project, err := stacks.FindProject(s.Global.Dir); err == nil && o.Download { // without plugins, Pulumi only uses the state
		if found, err := project.Load(o.Stack); err == nil {
			spec = found
		}
	}
	return clouds.SignIn(s.InSession(ctx), spec, stacks.State{Backend: o.Backend, Secrets: o.SecretsProvider})
}
