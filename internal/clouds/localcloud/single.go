package localcloud

import (
	"context"

	"github.com/moby/moby/api/types/mount"

	"devctl/api"
)

// A new main node gets etcd's data from the other ones. A single main node has no others, so its data is on a volume that outlives
// its machine. The first main node uses this volume for as long as it exists.

func etcdVolume(stack string) string { return api.ResourceName(stack, "etcd") }

func (g Group) singleMain() bool { return g.Role == api.RoleMain && len(g.Nodes) == 1 }

func (g Group) firstMain(node api.Identity) bool {
	return g.Role == api.RoleMain && node.Name == g.Nodes[0].Name
}

func (c *Cloud) hasEtcdVolume(ctx context.Context, stack string) (has bool, err error) {
	return c.hasVolume(ctx, "look for volume "+etcdVolume(stack), etcdVolume(stack))
}

// etcdMounts returns the volume with etcd's data, if the node has one.
func (c *Cloud) etcdMounts(ctx context.Context, g Group, node api.Identity) ([]mount.Mount, error) {
	if !g.firstMain(node) {
		return nil, nil
	}
	if has, err := c.hasEtcdVolume(ctx, g.Stack); err != nil || !has && !g.singleMain() {
		return nil, err
	}
	return []mount.Mount{stackVolume(g.Stack, etcdVolume(g.Stack), api.EtcdDataDir, false)}, nil
}

// checkNotLost is lost, except for a stack that still has the volume.
func (c *Cloud) checkNotLost(ctx context.Context, g Group, have []Node) error {
	gone := lost(g, have)
	if gone == nil {
		return nil
	}
	if has, err := c.hasEtcdVolume(ctx, g.Stack); has || err != nil {
		return err
	}
	return gone
}

// outgrow removes the first main node of a stack that has grown, together with the volume. The other main nodes must have a quorum.
func (c *Cloud) outgrow(ctx context.Context, g Group, s step) error {
	if s.kind != replace || !g.firstMain(s.node) {
		return nil
	}
	if has, err := c.hasEtcdVolume(ctx, g.Stack); !has {
		return err
	}
	if err := c.retire(ctx, s.node, s.id); err != nil {
		return err
	}
	return c.removeEtcdVolume(ctx, g.Stack)
}

func (c *Cloud) removeEtcdVolume(ctx context.Context, stack string) error {
	return c.removeVolume(ctx, "remove volume "+etcdVolume(stack), etcdVolume(stack))
}
