package cli

import (
	"context"

	"devctl/api"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/servers"
	"devctl/internal/engine"
	"devctl/internal/ops/etcdrestore"
	"devctl/internal/ops/ownservers"
	"devctl/stacks"
)

// opener implements session.Opener with the real engine.
type opener struct{ sess *session.Session }

func (o opener) Open(
	ctx context.Context, stack string, spec *stacks.Spec, allowed []string,
) (session.Environment, error) {
	return opening{sess: o.sess, stack: stack, spec: spec, allowed: allowed}.open(ctx)
}

func (o opener) OpenToDestroy(ctx context.Context, stack string, forgetLost bool) (session.Environment, error) {
	return opening{sess: o.sess, stack: stack, forgetLost: forgetLost}.open(ctx)
}

func (o opener) Renew(ctx context.Context, spec *stacks.Spec, node string) (session.Environment, error) {
	env, err := o.Open(ctx, spec.Stack, spec, []string{node})
	if err == nil && node != "" {
		env = replacing{env.(*openedStack), node}
	}
	return env, err
}

func (o opener) Revive(ctx context.Context, spec *stacks.Spec, data etcdrestore.EtcdData) (session.Environment, error) {
	run := opening{sess: o.sess, stack: spec.Stack, spec: spec, etcdData: data, only: "**NodeGroup::" + string(api.RoleMain)}
	if data == nil { // on clouds, the names of their machines and files start with the role
		run.only, run.restoresOverSSH = "**::main* **::"+api.DiskPrefix+"main*", true
	}
	return run.open(ctx)
}

func (o opener) Rotate(ctx context.Context, spec *stacks.Spec, resourceType string) (session.Environment, error) {
	return opening{sess: o.sess, stack: spec.Stack, spec: spec, only: "**" + resourceType + "::*"}.open(ctx)
}

// openedStack is a stack with the provider for its resources.
type openedStack struct {
	*engine.Stack
	servers   *servers.Cloud
	made      chan *stacks.Outputs
	supervise func(ctx context.Context) error
	close     func()
}

// Made sends the outputs of an update as soon as its program knows them.
func (s *openedStack) Made() <-chan *stacks.Outputs { return s.made }

// Supervise keeps the number of machines in the provider's groups.
func (s *openedStack) Supervise(ctx context.Context) error { return s.supervise(ctx) }

// Destroy also removes what the state lacks of the user's own servers.
func (s *openedStack) Destroy(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	if err := ownservers.RemoveStrays(ctx, s.servers, s); err != nil {
		return engine.Summary{}, err
	}
	return s.Stack.Destroy(ctx, each)
}

// Close stops the provider.
func (s *openedStack) Close() { s.close() }

// replacing is a stack whose update replaces the machine of a node.
type replacing struct {
	*openedStack
	node string
}

// Up runs that update.
func (r replacing) Up(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
	return r.Replace(ctx, r.node, each)
}
