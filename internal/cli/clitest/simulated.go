package clitest

import (
	"context"
	"time"

	"devctl/components"
	"devctl/images"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/etcdrestore"
	"devctl/internal/ops/host"
	"devctl/internal/ops/remote"
	"devctl/internal/ops/serviceimages"
	"devctl/stacks"
)

// simulated implements the interfaces of a session with a World and its Fakes.
type simulated struct{ w *World }

func (s simulated) Getenv(name string) string { return s.w.Environ[name] }

func (s simulated) Open(_ context.Context, _ string, spec *stacks.Spec, allowed []string) (session.Environment, error) {
	if spec != nil && len(spec.Servers) > 0 { // an update compares their ports with those of the last one
		if err := compose.Publish(spec, s.w.Session.Environ()); err != nil {
			return nil, err
		}
	}
	s.w.Env.Allowed = allowed
	s.w.Env.Calls = append(s.w.Env.Calls, "open")
	return s.w.Env, nil
}

func (s simulated) OpenToDestroy(ctx context.Context, stack string, _ bool) (session.Environment, error) {
	return s.Open(ctx, stack, nil, nil)
}

func (s simulated) Renew(ctx context.Context, spec *stacks.Spec, node string) (session.Environment, error) {
	return s.Open(ctx, spec.Stack, spec, []string{node})
}

func (s simulated) Rotate(_ context.Context, _ *stacks.Spec, resourceType string) (session.Environment, error) {
	s.w.Env.Calls = append(s.w.Env.Calls, "open "+resourceType)
	return s.w.Env, nil
}

// Gateway returns none, because simulated controllers need no network.
func (simulated) Gateway(context.Context, *stacks.Outputs) (session.Gateway, error) { return nil, nil }

func (s simulated) BucketsWith(driver.Keys) serviceimages.Buckets { return s.w.Fake.Buckets }

func (s simulated) DeployImages() (*images.Set, error) { return s.Images() }

func (s simulated) Environ() []string { return s.w.Fake.Environ() }

func (s simulated) Now() time.Time { return s.w.Fake.Now() }

func (s simulated) After(wait time.Duration) <-chan time.Time { return s.w.Fake.After(wait) }

func (s simulated) Checks() []host.Check { return s.w.Fake.Checks() }

func (s simulated) Hold(stack, command string) (release func(), err error) {
	return s.w.Fake.Hold(stack, command)
}

func (s simulated) Read(ctx context.Context, stack string) (map[string]engine.Output, error) {
	return s.w.Fake.Read(ctx, stack)
}

func (s simulated) Exists(stack string) bool { return s.w.Fake.Exists(stack) }

func (s simulated) State(ctx context.Context, stack string, moved bool) (session.StateStore, error) {
	return s.w.Fake.State(ctx, stack, moved)
}

func (s simulated) List(ctx context.Context) ([]engine.StackInfo, error) { return s.w.Fake.List(ctx) }

func (s simulated) Revive(
	ctx context.Context, spec *stacks.Spec, data etcdrestore.EtcdData,
) (session.Environment, error) {
	return s.w.Fake.Revive(ctx, spec, data)
}

func (s simulated) Cloud(spec *stacks.Spec, set *images.Set, bin string, keep func(string) bool) components.Cloud {
	return s.w.Fake.Cloud(spec, set, bin, keep)
}

func (s simulated) Driver(provider string) driver.Driver { return s.w.Fake.Driver(provider) }

func (s simulated) Credentials(ctx context.Context, spec *stacks.Spec) error {
	return s.w.Fake.Credentials(ctx, spec)
}

func (s simulated) CheckAccount(context.Context, *stacks.Spec) error { return s.w.Fake.OtherAccount }

func (s simulated) Account(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error) {
	return s.w.Fake.Account(ctx, spec, token)
}

func (s simulated) Slots(ctx context.Context, spec *stacks.Spec) (driver.Slots, error) {
	return s.w.Fake.Slots(ctx, spec)
}

func (s simulated) Sweeper(cloud, token string) driver.Sweeper { return s.w.Fake.Sweeper(cloud, token) }

func (s simulated) Images() (*images.Set, error) { return s.w.Fake.Images() }

func (s simulated) ImageDates(context.Context) map[string]time.Time { return s.w.Fake.ImageDates }

func (s simulated) ImageStore(architecture string) (serviceimages.Store, error) {
	return s.w.Fake.ImageStore(architecture)
}

func (s simulated) Dial(out *stacks.Outputs) (session.Cluster, error) { return s.w.Fake.Dial(out) }

func (s simulated) SSH(ctx context.Context, on remote.Session, argv []string) (exit int, err error) {
	return s.w.Fake.SSH(ctx, on, argv)
}

func (s simulated) AskProcessor(_ context.Context, target string) (string, error) {
	return s.w.Fake.AskProcessor(target)
}
