package cli

import (
	"context"

	"devctl/internal/cli/session"
	"devctl/internal/engine"
)

// states implements session.States with the real engine.
type states struct{ sess *session.Session }

func (s states) Hold(stack, command string) (func(), error) {
	o, err := s.sess.EngineOptions(engine.Options{Stack: stack})
	if err != nil {
		return nil, err
	}
	return engine.Hold(o, "devctl "+command)
}

func (s states) Read(ctx context.Context, stack string) (map[string]engine.Output, error) {
	state, err := s.sess.Engine(ctx, engine.Options{Stack: stack})
	if err != nil {
		return nil, err
	}
	return state.Outputs(ctx)
}

func (s states) Exists(stack string) bool {
	state, err := s.sess.Engine(context.Background(), engine.Options{Stack: stack})
	return err == nil && state.Exists()
}

func (s states) State(ctx context.Context, stack string, moved bool) (session.StateStore, error) {
	return s.sess.OpenState(ctx, stack, moved)
}

func (s states) List(ctx context.Context) ([]engine.StackInfo, error) { return s.sess.ListStacks(ctx) }
