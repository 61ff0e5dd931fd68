package deploy

import (
	"context"
	"time"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/clouds/driver"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/image/bundle"
	"devctl/internal/ops"
	"devctl/internal/ops/rollout"
	"devctl/stacks"
)

// RemoveUnusedImages removes the images that a stack no longer needs from this machine. hasState means that the stack
// was found through its state. Otherwise, a local stack with the same name may be another one.
func RemoveUnusedImages(ctx context.Context, r rollout.Rollout, host *driver.Host, hasState bool) error {
	now, err := r.Running(ctx, r.Stack.API.Services)
	if err != nil || now.Deployment == nil {
		return err
	}
	if err := host.ReleaseImages(ctx, r.Stack.Name, bundle.Needed(now)); err != nil {
		return err
	}
	if inBucket := now.Deployment.Images.Source != ""; inBucket || !hasState {
		return nil
	}
	return host.PruneServices(ctx, r.Stack.Name, func() ([]string, error) {
		now, err := r.Running(ctx, r.Stack.API.Services)
		return bundle.Needed(now), err
	})
}

// imageFolder returns where a stack on a cloud keeps the images of its services.
func imageFolder(spec *stacks.Spec) bundle.Location {
	region, bucket := spec.Bucket()
	return bundle.Location{Platform: api.Platform(spec.Provider), Region: region, Bucket: bucket, Key: api.BucketServices}
}

// cleanBucket deletes old images of services from the stack's bucket, if it has one.
func (d Deploy) cleanBucket(ctx context.Context) error {
	if !d.Spec.Facts().OwnBucket || len(d.Spec.Services) == 0 {
		return nil
	}
	folder := imageFolder(d.Spec)
	client, err := d.Services.Buckets(ctx, folder.Platform, folder.Region)
	owner, mayDelete := client.(bundle.Owner)
	if err != nil || !mayDelete {
		return err
	}
	now, err := d.Running(ctx, d.Stack.API.Assignments)
	if err != nil || now.Deployment == nil {
		return err
	}
	cleanup := bundle.Cleanup{Bucket: owner, Folder: folder, Needed: bundle.Needed(now), Now: time.Now()}
	cleanup.Snapshots = func(ctx context.Context) ([]time.Time, error) {
		all, err := d.Services.Snapshots(ctx, d.Spec)
		return lists.Map(all, func(s snapshot.Info) time.Time { return s.Time }), err
	}
	deleted, err := cleanup.Run(ctx)
	if deleted > 0 {
		d.Stack.Say("Deleted %s from the bucket.", ops.Count(deleted, "old image", "old images"))
	}
	return err
}
