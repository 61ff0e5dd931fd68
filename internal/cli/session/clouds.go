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
	"devctl/internal/ops/host"
	"devctl/internal/ops/orphans"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// CloudOf returns the cloud of a spec. allowed are the names given with --allow-replace. Where devctl cannot replace
// machines one by one, up replaces only these.
func (s *Session) CloudOf(spec *stacks.Spec, set *images.Set, allowed []string) components.Cloud {
	return s.Cloud(spec, set, host.NodeDir(host.BinDir(s.Getenv), spec), func(node string) bool { return !slices.Contains(allowed, node) })
}

// LeftoversOf returns what handles the resources of a cloud stack that are not in its state.
func (s *Session) LeftoversOf(stack string, spec *stacks.Spec, state stackstate.State) orphans.Finder {
	left := orphans.Finder{Stack: stack, Spec: spec, State: state, Account: s.Account, Sweeper: s.Sweeper, Say: s.Say}
	if spec != nil {
		left.Token = s.Getenv(clouds.Driver(spec.Provider).Token.Env)
	}
	if project, err := stacks.FindProject(s.Global.Dir); err == nil { // without a project, there is no spec either
		left.Project = project.Name
	}
	return left
}

// Buckets returns the client for the buckets in a region of a cloud, with the keys of the selected stack.
func (s *Session) Buckets(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error) {
	return s.BucketsWith(s.AccessKey)(ctx, cloud, region)
}

// AccessKey returns the value of a key: the one imported for the selected stack, or else the one in the environment.
// Pulumi's providers do the same.
func (s *Session) AccessKey(ctx context.Context, key driver.Key) (id, secret string, err error) {
	id, secret, err = s.findAccessKey(ctx, key)
	if errors.Is(err, engine.ErrNoStack) { // destroy deletes the secrets with the state
		if id, secret := s.Getenv(key.ID.Env), s.Getenv(key.Secret.Env); id != "" && secret != "" {
			return id, secret, nil
		}
		err = s.missingKey(key)
	}
	return id, secret, err
}

func (s *Session) missingKey(key driver.Key) error {
	const prefix = stacks.SecretNamespace + ":"
	return fmt.Errorf("there is no access key to %s: run %s for %s and %s", key.Service, s.Command("secrets set"),
		strings.TrimPrefix(key.ID.Config, prefix), strings.TrimPrefix(key.Secret.Config, prefix))
}

func (s *Session) findAccessKey(ctx context.Context, key driver.Key) (id, secret string, err error) {
	stack, err := s.Engine(ctx, engine.Options{Stack: s.Global.Stack})
	if err != nil {
		return "", "", err
	}
	if id, err = stack.Secret(ctx, key.ID.Config); err != nil {
		return "", "", err
	}
	if secret, err = stack.Secret(ctx, key.Secret.Config); err != nil {
		return "", "", err
	}
	id, secret = cmp.Or(id, s.Getenv(key.ID.Env)), cmp.Or(secret, s.Getenv(key.Secret.Env))
	id, secret = s.orDeployed(ctx, id, key.ID), s.orDeployed(ctx, secret, key.Secret)
	if id == "" || secret == "" {
		return "", "", s.missingKey(key)
	}
	return id, secret, nil
}

// orDeployed returns the value, or else that of a credential in the stack's state. A colleague may have imported it.
func (s *Session) orDeployed(ctx context.Context, value string, c driver.Credential) string {
	name, deployed := strings.CutPrefix(c.Config, stacks.SecretNamespace+":")
	if value != "" || !deployed {
		return value
	}
	out, _ := ReadOutputs(ctx, s, s.Global.Stack) // the stack may not be up
	return cmp.Or(out, &stacks.Outputs{}).Secrets[name]
}
