package awsdriver

import (
	"context"
	"path"

	"devctl/internal/etcd/snapshot"
	"devctl/stacks"
)

// listSnapshots lists the etcd snapshots in a stack's bucket, the latest first.
func listSnapshots(ctx context.Context, spec *stacks.Spec) ([]snapshot.Info, error) {
	client, err := newClient(ctx, spec.AWS.Region)
	if err != nil {
		return nil, err
	}
	objects, err := client.List(ctx, spec.SnapshotFolder()+"/")
	if err != nil {
		return nil, err
	}
	var all []snapshot.Info
	for _, o := range objects {
		if info, err := snapshot.ParseObject(path.Base(o.Key), o.Size); err == nil { // ignore other objects
			all = append(all, info)
		}
	}
	snapshot.Sort(all)
	return all, nil
}
