package cli

import (
	"context"
	"slices"

	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/stacks"
)

// stateStore is what the engine stores about a stack: its state and imported secrets. Its methods do not change
// machines.
type stateStore interface {
	ops.Saved
	ops.SecretStore
	Export(ctx context.Context) ([]byte, error)
	Import(ctx context.Context, data []byte, force bool) error
	Remove(ctx context.Context) error
	Forget() error
	Unlock(ctx context.Context) error
}

// openState implements deps.state.
func (d *deps) openState(ctx context.Context, stack string, moved bool) (stateStore, error) {
	return d.engine(ctx, engine.Options{Stack: stack, Moved: moved, PassphraseCreated: d.tellPassphrase})
}

func (d *deps) tellPassphrase(path string) {
	d.say("The secrets of your stacks are encrypted with the passphrase in %s: keep a copy of it.", path)
}

// backendOf sets the state's backend and secrets provider in options, as the spec says. If the spec cannot be read, it
// sets those that this machine used last.
func backendOf(project *stacks.Project, o engine.Options) (engine.Options, error) {
	if o.Stack == "" {
		return o, nil
	}
	if spec, err := project.Load(o.Stack); err == nil {
		o.Backend, o.SecretsProvider = spec.State.Backend, spec.State.Secrets
		return o, nil
	}
	return o.AsBefore()
}

// listStacks is deps.list. It lists the stacks in the data folder and in every backend that a spec of the project
// names. If a backend does not respond, its stacks have an unknown state.
func (d *deps) listStacks(ctx context.Context) ([]engine.StackInfo, error) {
	project, err := stacks.FindProject(d.global.dir)
	if err != nil {
		return nil, err
	}
	names, err := project.Stacks()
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
		o, err := d.engineOptions(engine.Options{Backend: backend})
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
				all = append(all, engine.StackInfo{Name: name, Unknown: err})
			}
		}
	}
	return all, nil
}
