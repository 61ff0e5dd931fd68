package cli

import (
	"context"

	"devctl/api"
	"devctl/components"
	"devctl/images"
	"devctl/internal/cli/session"
	"devctl/internal/clouds"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/clouds/localcloud/localdriver"
	"devctl/internal/clouds/program"
	"devctl/internal/engine"
	"devctl/internal/image/bundle"
	"devctl/internal/ops"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/ops/stackstate"
	"devctl/stacks"
)

// providers implements session.Clouds with the real drivers.
type providers struct {
	sess  *session.Session
	local *driver.Driver
}

func (providers) Cloud(spec *stacks.Spec, set *images.Set, bin string, keep func(node string) bool) components.Cloud {
	return program.Cloud(spec, set, bin, keep)
}

func (p providers) Driver(provider string) driver.Driver { return localdriver.Among(p.local)(provider) }

func (providers) Credentials(ctx context.Context, spec *stacks.Spec) error {
	return clouds.CheckCredentials(ctx, spec)
}

func (p providers) CheckAccount(ctx context.Context, spec *stacks.Spec) error {
	state, err := p.sess.Engine(ctx, engine.Options{Stack: spec.Stack})
	if err != nil {
		return err
	}
	return stackstate.CheckAccount(p.sess.InSession(ctx), spec.Stack, spec, state, p.sess.Getenv)
}

func (p providers) Account(ctx context.Context, spec *stacks.Spec, token string) (driver.Account, error) {
	return clouds.Driver(spec.Provider).Account(ctx, spec, token, p.sess.AccessKey)
}

func (p providers) Slots(ctx context.Context, spec *stacks.Spec) (driver.Slots, error) {
	if !clouds.Driver(spec.Provider).Rolls {
		if err := p.CheckAccount(ctx, spec); err != nil {
			return nil, err
		}
		return clouds.OpenSlots(ctx, spec)
	}
	err := localcloud.Supervised(ctx, spec.Stack)
	return localcloud.Slots{Stack: spec.Stack}, ops.WithNext(err, "%s starts the supervisor, which creates the new machines", "up")
}

func (providers) Sweeper(cloud, token string) driver.Sweeper {
	return clouds.Driver(cloud).Sweeper(token)
}

func (p providers) BucketsWith(keys driver.Keys) serviceimages.Buckets {
	return func(ctx context.Context, cloud api.Platform, region string) (bundle.Client, error) {
		return clouds.Buckets(p.sess.InSession(ctx), cloud, region, keys)
	}
}
