package deploy

import (
	"context"

	"devctl/internal/clouds/driver"
	"devctl/internal/ops/rollout"
)

// RemoveUnusedImages removes the images that a stack no longer needs from this machine. hasState means that the stack
// was found through its state. Otherwise, a local stack with the same name may be another one.
func RemoveUnusedImages(ctx context.Context, r rollout.Rollout, host *driver.Host, hasState bool) error {
	now, err := r.Running(ctx, r.Stack.API.Services)
	if err != nil || now.Deployment == nil {
		return err
	}
	if err := host.ReleaseImages(ctx, r.Stack.Name, imagesOf(now)); err != nil {
		return err
	}
	if inBucket := now.Deployment.Images.Source != ""; inBucket || !hasState {
		return nil
	}
	return host.PruneServices(ctx, r.Stack.Name, func() ([]string, error) {
		now, err := r.Running(ctx, r.Stack.API.Services)
		return imagesOf(now), err
	})
}
