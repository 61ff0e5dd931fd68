package session

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"devctl/internal/clouds"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/internal/ops/secrets"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// StateStore is what the engine stores about a stack: its state and imported secrets. Its methods do not change
// machines.
type StateStore interface {
	stackstate.Saved
	secrets.Store
	Export(ctx context.Context) ([]byte, error)
	Import(ctx context.Context, data []byte, force bool) error
	Remove(ctx context.Context) error
	Unprotect(ctx context.Context, types []string) error
	Forget() error
	Unlock(ctx context.Context) error
	Repair() (*engine.StateVersion, error)
}

// OpenState implements States.State.
func (s *Session) OpenState(ctx context.Context, stack string, moved bool) (StateStore, error) {
	return s.Engine(ctx, engine.Options{Stack: stack, Moved: moved, PassphraseCreated: s.TellPassphrase})
}

func (s *Session) TellPassphrase(path string) {
	s.Say("The stack's secrets are encrypted with the passphrase in %s: keep a copy of it.", path)
}

// backendOf sets the state's backend and secrets provider in options, as the spec says. If the spec is missing or has mistakes,
// it sets those that this machine used last. It returns the mistakes if the state may be elsewhere, or is about to move.
func backendOf(project *stacks.Project, o engine.Options) (engine.Options, error) {
	if o.Stack == "" {
		return o, nil
	}
	spec, mistakes := project.Load(o.Stack)
	if mistakes == nil {
		o.Backend = spec.State.Backend
		o.SecretsProvider = spec.State.Secrets
		o.OwnPassphrase = spec.Facts().Remote
		o.Migration = stackstate.Migration(spec.Provider)
		return o, nil
	}

	before, err := o.AsBefore()
	if err != nil || errors.As(mistakes, new(*stacks.NotFoundError)) {
		return before, err
	}
	if o.Moved || project.MayNameBackend(o.Stack) && !before.IsKnown() {
		return o, mistakes
	}
	return before, nil
}

// ListStacks is States.List. It lists the stacks in the data folder and in every backend that a spec of the project
// names. If a backend does not respond, or a spec's mistakes hide it, its stacks have an unknown state.
func (s *Session) ListStacks(ctx context.Context) ([]engine.StackInfo, error) {
	_, names, err := s.Stacks()
	if err != nil {
		return nil, err
	}

	var all []engine.StackInfo
	backends := []string{""}
	of := map[string]string{}
	for _, name := range names {
		o, err := s.EngineOptions(engine.Options{Stack: name})
		if errors.As(err, new(*stacks.SpecError)) {
			all = append(all, engine.StackInfo{Name: name, Unknown: errors.New("its spec has mistakes")})
			continue
		}
		if err != nil {
			return nil, err
		}
		of[name] = o.Backend
		if !slices.Contains(backends, o.Backend) {
			backends = append(backends, o.Backend)
		}
	}

	for _, backend := range backends {
		o, err := s.EngineOptions(engine.Options{Backend: backend})
		if err != nil {
			return nil, err
		}
		var infos []engine.StackInfo
		if o.Env, err = s.signIn(ctx, o); err == nil {
			infos, err = engine.List(s.InSession(ctx), o)
		}
		if err != nil && backend == "" {
			return nil, err
		}
		for _, info := range infos {
			if where, known := of[info.Name]; !known || where == backend {
				all = append(all, info)
			}
		}
		for _, name := range names {
			if err != nil && of[name] == backend {
				all = append(all, engine.StackInfo{Name: name, Unknown: err})
			}
		}
	}
	return all, nil
}

// Record returns the file with the last deployment of a stack from this machine.
func (s *Session) Record(stack string) (string, error) {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil {
		return "", err
	}
	home, err := host.DataDir(s.Getenv)
	return filepath.Join(home, "deployments", project.Name, stack+".json"), err
}

// Bundles returns the folder for images on their way to a bucket.
func (s *Session) Bundles() (string, error) {
	home, err := host.DataDir(s.Getenv)
	return filepath.Join(home, "bundles"), err
}

// EngineOptions sets the options that are the same for all stacks.
func (s *Session) EngineOptions(o engine.Options) (engine.Options, error) {
	project, err := stacks.FindProject(s.Global.Dir)
	if err != nil {
		return o, err
	}
	home, err := host.DataDir(s.Getenv)
	if err != nil {
		return o, err
	}
	if found := host.CheckHome(home); found.Verdict == host.VerdictFail {
		return o, ops.WithNext(fmt.Errorf("use the data folder: %s", found.Detail), found.Fix)
	}

	o.Project = project.Name
	o.Description = project.Description
	o.Home = home
	o.BinDir = host.BinDir(s.Getenv)
	o.Passphrase, o.FormerPassphrase = s.passphrases(o.Stack)
	o.Bucket = clouds.StateBucket{}
	o.Explain = func(ctx context.Context, backend string, err error) error {
		return clouds.ExplainStateError(s.InSession(ctx), backend, err)
	}
	return backendOf(project, o)
}

func (s *Session) Engine(ctx context.Context, o engine.Options) (*engine.Stack, error) {
	o, err := s.EngineOptions(o)
	if err != nil {
		return nil, err
	}
	if o.Env, err = s.signIn(ctx, o); err != nil {
		return nil, err
	}
	o.SignIn = s.signIn
	return engine.Open(s.InSession(ctx), o)
}
