package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"devctl/components"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/program"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

// cloudOf returns the cloud of a spec. allowed are the names given with --allow-replace. Where devctl cannot replace
// machines one by one, up replaces only these.
func (d *deps) cloudOf(spec *stacks.Spec, set *images.Set, allowed []string) components.Cloud {
	return program.Cloud(spec, set, host.NodeDir(host.BinDir(d.getenv), spec.Provider), func(node string) bool { return !slices.Contains(allowed, node) })
}

// leftoversOf returns what handles the resources of a cloud stack that are not in its state.
func (d *deps) leftoversOf(stack string, spec *stacks.Spec, state ops.State) ops.Leftovers {
	left := ops.Leftovers{Stack: stack, Spec: spec, State: state, Account: d.account, Sweeper: d.sweeper, Say: d.say}
	if spec != nil {
		left.Token = d.getenv(clouds.Driver(spec.Provider).Token.Env)
	}
	return left
}

// accessKey returns the value of a key: the one imported for the selected stack, or else the one in the environment.
// Pulumi's providers do the same.
func (d *deps) accessKey(ctx context.Context, key driver.Key) (id, secret string, err error) {
	stack, err := d.engine(ctx, engine.Options{Stack: d.global.stack})
	if err != nil {
		return "", "", err
	}
	if id, err = stack.Secret(ctx, key.ID.Config); err != nil {
		return "", "", err
	}
	if secret, err = stack.Secret(ctx, key.Secret.Config); err != nil {
		return "", "", err
	}
	id, secret = cmp.Or(id, d.getenv(key.ID.Env)), cmp.Or(secret, d.getenv(key.Secret.Env))
	if id == "" || secret == "" {
		return "", "", ops.WithNext(errors.New("there is no access key to "+key.Service), d.command("secrets ls")+" shows what is missing")
	}
	return id, secret, nil
}
