package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/components"
	"devctl/images"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/internal/ops/orphans"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// CloudOf returns the cloud of a spec. allowed are the names given with --allow-replace. Where devctl cannot replace
// machines one by one, up replaces only these.
func (d *Session) CloudOf(spec *stacks.Spec, set *images.Set, allowed []string) components.Cloud {
	return d.Cloud(spec, set, host.NodeDir(host.BinDir(d.Getenv), spec), func(node string) bool { return !slices.Contains(allowed, node) })
}

// LeftoversOf returns what handles the resources of a cloud stack that are not in its state.
func (d *Session) LeftoversOf(stack string, spec *stacks.Spec, state stackstate.State) orphans.Finder {
	left := orphans.Finder{Stack: stack, Spec: spec, State: state, Account: d.Account, Sweeper: d.Sweeper, Say: d.Say}
	if spec != nil {
		left.Token = d.Getenv(clouds.Driver(spec.Provider).Token.Env)
	}
	if project, err := stacks.FindProject(d.Global.Dir); err == nil { // without a project, there is no spec either
		left.Project = project.Name
	}
	return left
}

// Buckets returns the client for the buckets in a region of a cloud, with the keys of the selected stack.
func (d *Session) Buckets(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error) {
	return d.BucketsWith(d.AccessKey)(ctx, cloud, region)
}

// AccessKey returns the value of a key: the one imported for the selected stack, or else the one in the environment.
// Pulumi's providers do the same.
func (d *Session) AccessKey(ctx context.Context, key driver.Key) (id, secret string, err error) {
	id, secret, err = d.findAccessKey(ctx, key)
	if errors.Is(err, engine.ErrNoStack) { // destroy deletes the secrets with the state
		if id, secret := d.Getenv(key.ID.Env), d.Getenv(key.Secret.Env); id != "" && secret != "" {
			return id, secret, nil
		}
		const prefix = stacks.SecretNamespace + ":"
		err = fmt.Errorf("there is no access key to %s: run %s for %s and %s", key.Service, d.Command("secrets set"),
			strings.TrimPrefix(key.ID.Config, prefix), strings.TrimPrefix(key.Secret.Config, prefix))
	}
	return id, secret, err
}

func (d *Session) findAccessKey(ctx context.Context, key driver.Key) (id, secret string, err error) {
	stack, err := d.Engine(ctx, engine.Options{Stack: d.Global.Stack})
	if err != nil {
		return "", "", err
	}
	if id, err = stack.Secret(ctx, key.ID.Config); err != nil {
		return "", "", err
	}
	if secret, err = stack.Secret(ctx, key.Secret.Config); err != nil {
		return "", "", err
	}
	id, secret = cmp.Or(id, d.Getenv(key.ID.Env)), cmp.Or(secret, d.Getenv(key.Secret.Env))
	id, secret = d.orDeployed(ctx, id, key.ID), d.orDeployed(ctx, secret, key.Secret)
	if id == "" || secret == "" {
		return "", "", ops.WithNext(errors.New("there is no access key to "+key.Service), d.Command("secrets list")+" shows what is missing")
	}
	return id, secret, nil
}

// orDeployed returns the value, or else that of a credential in the stack's state. A colleague may have imported it.
func (d *Session) orDeployed(ctx context.Context, value string, c driver.Credential) string {
	name, deployed := strings.CutPrefix(c.Config, stacks.SecretNamespace+":")
	if value != "" || !deployed {
		return value
	}
	out, _ := ReadOutputs(ctx, d, d.Global.Stack) // the stack may not be up
	return cmp.Or(out, &stacks.Outputs{}).Secrets[name]
}
