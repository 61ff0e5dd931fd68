package session

import (
	"context"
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
	Forget() error
	Unlock(ctx context.Context) error
}

// OpenState implements States.State.
func (d *Session) OpenState(ctx context.Context, stack string, moved bool) (StateStore, error) {
	return d.Engine(ctx, engine.Options{Stack: stack, Moved: moved, PassphraseCreated: d.TellPassphrase})
}

func (d *Session) TellPassphrase(path string) {
	d.Say("The secrets of your stacks are encrypted with the passphrase in %s: keep a copy of it.", path)
}

// backendOf sets the state's backend and secrets provider in options, as the spec says. If the spec cannot be read, it
// sets those that this machine used last.
func backendOf(project *stacks.Project, o engine.Options) (engine.Options, error) {
	if o.Stack == "" {
		return o, nil
	}
	if spec, err := project.Load(o.Stack); err == nil {
		o.Backend, o.SecretsProvider = spec.State.Backend, spec.State.Secrets
		o.Migration = stackstate.Migration(spec.Provider)
		return o, nil
	}
	return o.AsBefore()
}

// ListStacks is States.List. It lists the stacks in the data folder and in every backend that a spec of the project
// names. If a backend does not respond, its stacks have an unknown state.
func (d *Session) ListStacks(ctx context.Context) ([]engine.StackInfo, error) {
	project, names, err := d.Stacks()
	if err != nil {
		return nil, err
	}
	backends, of := []string{""}, map[string]string{}
	for _, name := range names {
		if spec, err := project.Load(name); err == nil {
			of[name] = spec.State.Backend
			if !slices.Contains(backends, of[name]) {
				backends = append(backends, of[name])
			}
		}
	}
	var all []engine.StackInfo
	for _, backend := range backends {
		o, err := d.EngineOptions(engine.Options{Backend: backend, ReadFolder: clouds.ReadStateFolder})
		if err != nil {
			return nil, err
		}
		var infos []engine.StackInfo
		if o.Env, err = d.signIn(ctx, o); err == nil {
			infos, err = engine.List(ctx, o)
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
				all = append(all, engine.StackInfo{Name: name, Unknown: clouds.ExplainStateError(err)})
			}
		}
	}
	return all, nil
}

// Record returns the file with the last deployment of a stack from this machine.
func (d *Session) Record(stack string) (string, error) {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return "", err
	}
	home, err := host.DataDir(d.Getenv)
	return filepath.Join(home, "deployments", project.Name, stack+".json"), err
}

// Bundles returns the folder for images on their way to a bucket.
func (d *Session) Bundles() (string, error) {
	home, err := host.DataDir(d.Getenv)
	return filepath.Join(home, "bundles"), err
}

// EngineOptions sets the options that are the same for all stacks.
func (d *Session) EngineOptions(o engine.Options) (engine.Options, error) {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return o, err
	}
	home, err := host.DataDir(d.Getenv)
	if err != nil {
		return o, err
	}
	if found := host.CheckHome(home); found.Verdict == host.VerdictFail {
		return o, ops.WithNext(fmt.Errorf("use the data folder: %s", found.Detail), found.Fix)
	}
	o.Project, o.Description, o.Home, o.BinDir = project.Name, project.Description, home, host.BinDir(d.Getenv)
	o.Passphrase = d.passphrase()
	return backendOf(project, o)
}

func (d *Session) Engine(ctx context.Context, o engine.Options) (*engine.Stack, error) {
	o, err := d.EngineOptions(o)
	if err != nil {
		return nil, err
	}
	if o.Env, err = d.signIn(ctx, o); err != nil {
		return nil, err
	}
	o.SignIn = d.signIn
	stack, err := engine.Open(ctx, o)
	return stack, clouds.ExplainStateError(err)
}
