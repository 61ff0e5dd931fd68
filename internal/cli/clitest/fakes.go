package clitest

import (
	"context"
	"time"

	"devctl/components"
	"devctl/components/local"
	"devctl/images"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/localcloud/localdriver"
	"devctl/internal/engine"
	"devctl/internal/ops/etcdrestore"
	"devctl/internal/ops/host"
	"devctl/internal/ops/remote"
	"devctl/internal/ops/serviceimages"
	"devctl/stacks"
)

// Fakes has the answers that a test can replace, one for each method of the session with that name.
type Fakes struct {
	Environ func() []string
	Now     func() time.Time
	After   func(wait time.Duration) <-chan time.Time
	Checks  func() []host.Check

	Hold   func(stack, command string) (release func(), err error)
	Read   func(ctx context.Context, stack string) (map[string]engine.Output, error)
	Exists func(stack string) bool
	State  func(ctx context.Context, stack string, moved bool) (session.StateStore, error)
	List   func(ctx context.Context) ([]engine.StackInfo, error)
	Revive func(ctx context.Context, spec *stacks.Spec, data etcdrestore.EtcdData) (session.Environment, error)

	Cloud        func(spec *stacks.Spec, set *images.Set, bin string, keep func(string) bool) components.Cloud
	Driver       func(provider string) driver.Driver
	Credentials  func(ctx context.Context, spec *stacks.Spec) error
	OtherAccount error // of CheckAccount
	Account      func(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error)
	Slots        func(ctx context.Context, spec *stacks.Spec) (driver.Slots, error)
	Sweeper      func(cloud, token string) driver.Sweeper
	Buckets      serviceimages.Buckets // for any keys

	Images     func() (*images.Set, error)
	ImageDates map[string]time.Time
	ImageStore func(architecture string) (serviceimages.Store, error)

	Dial func(out *stacks.Outputs) (session.Cluster, error)
	SSH  func(ctx context.Context, on remote.Session, argv []string) (exit int, err error)

	AskProcessor func(target string) (string, error)
}

// newFakes returns the default answers. A test must set any other that its commands need.
func newFakes(w *World) *Fakes {
	return &Fakes{
		Environ: func() []string { return nil },
		Now:     func() time.Time { return Time },
		After: func(time.Duration) <-chan time.Time {
			c := make(chan time.Time, 1)
			c <- Time
			return c
		},
		Cloud: func(_ *stacks.Spec, set *images.Set, _ string, _ func(string) bool) components.Cloud {
			return local.New(set)
		},
		Images: func() (*images.Set, error) { return Images(), nil },
		Hold:   func(string, string) (func(), error) { return func() {}, nil },
		Dial: func(o *stacks.Outputs) (session.Cluster, error) {
			w.Cluster.Mu.Lock()
			defer w.Cluster.Mu.Unlock()
			w.Cluster.dialled = append(w.Cluster.dialled, o.Controllers...)
			return w.Cluster, nil
		},
		Driver:      withEmptyBuckets(localdriver.Among(w.Local)),
		Credentials: func(context.Context, *stacks.Spec) error { return nil },
		Checks:      func() []host.Check { return nil },
		Read: func(context.Context, string) (map[string]engine.Output, error) {
			if w.Env.Outputs == nil {
				return nil, engine.ErrNoStack
			}
			return w.Env.Outputs, nil
		},
		Account:      func(context.Context, *stacks.Spec, string) (driver.Account, error) { return nil, nil },
		AskProcessor: func(string) (string, error) { return "x86_64", nil },
		Exists:       func(string) bool { return w.Env.Present },
		State: func(_ context.Context, stack string, moved bool) (session.StateStore, error) {
			return w.State.open(stack, moved)
		},
		List: func(context.Context) ([]engine.StackInfo, error) {
			return []engine.StackInfo{{Name: "local", LastUpdate: Time, Resources: 12}}, nil
		},
	}
}
