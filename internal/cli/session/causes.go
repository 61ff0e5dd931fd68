package session

import (
	"context"
	"errors"

	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/stacks"
)

// addCauses adds what the cloud knows to the failures in the error of a run. If it cannot ask, they stay as they are.
func (s *Session) addCauses(ctx context.Context, runErr error) {
	failed, hasFailures := errors.AsType[*engine.FailedError](runErr)
	if !hasFailures || ctx.Err() != nil {
		return
	}
	account := s.explainer(ctx)
	if account == nil {
		return
	}
	for i, f := range failed.Failures {
		cause, err := account.Cause(ctx, s.Global.Stack, driver.Resource{Type: f.Type, Name: f.Name})
		if err == nil && cause != "" {
			failed.Failures[i].Message += "\nThe cloud's last attempt: " + cause
		}
	}
}

// explainer returns the account of the selected stack, or nil if that explains nothing.
func (s *Session) explainer(ctx context.Context) driver.Explainer {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil {
		return nil
	}
	spec, err := project.Load(s.Global.Stack)
	if err != nil || s.Driver(spec.Provider).Account == nil {
		return nil
	}
	account, err := s.Account(ctx, spec, "")
	if err != nil {
		return nil
	}
	explainer, _ := account.(driver.Explainer)
	return explainer
}
