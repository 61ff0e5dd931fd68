package cli

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"devctl/components"
	"devctl/images"
	"devctl/internal/cli/planview"
	"devctl/internal/clouds"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/stacks"
)

// cloudOf returns the cloud of a spec. allowed are the names given with --allow-replace. Where devctl cannot replace
// machines one by one, up replaces only these.
func (d *deps) cloudOf(spec *stacks.Spec, set *images.Set, allowed []string) components.Cloud {
	return clouds.Of(spec, set, nodeDir(binDir(d.getenv), spec.Provider), func(node string) bool { return !slices.Contains(allowed, node) })
}

// leftoversOf returns what handles the resources of a cloud stack that are not in its state.
func (d *deps) leftoversOf(stack string, spec *stacks.Spec, state ops.State) ops.Leftovers {
	return ops.Leftovers{
		Stack: stack, Spec: spec, State: state, Token: d.getenv("DIGITALOCEAN_TOKEN"),
		Account: d.account, Droplets: d.droplets, Say: d.say, Noun: planview.Noun,
	}
}

// openSlots implements deps.slots.
func openSlots(ctx context.Context, spec *stacks.Spec) (ops.Machines, error) {
	return clouds.OpenSlots(ctx, spec)
}

// spacesKeys returns the access key for Spaces: the one imported for the selected stack, or else the one in the environment.
// Pulumi's provider for DigitalOcean does the same.
func (d *deps) spacesKeys(ctx context.Context) (id, secret string, err error) {
	stack, err := d.engine(ctx, engine.Options{Stack: d.global.stack})
	if err != nil {
		return "", "", err
	}
	if id, err = stack.Secret(ctx, "digitalocean:spacesAccessId"); err != nil {
		return "", "", err
	}
	if secret, err = stack.Secret(ctx, "digitalocean:spacesSecretKey"); err != nil {
		return "", "", err
	}
	id, secret = cmp.Or(id, d.getenv("SPACES_ACCESS_KEY_ID")), cmp.Or(secret, d.getenv("SPACES_SECRET_ACCESS_KEY"))
	if id == "" || secret == "" {
		return "", "", ops.WithNext(errors.New("there is no access key to Spaces"), d.command("secrets ls")+" shows what is missing")
	}
	return id, secret, nil
}
