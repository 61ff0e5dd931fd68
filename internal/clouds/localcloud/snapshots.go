package localcloud

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"

	"github.com/moby/moby/api/types/mount"

	"devctl/api"
	"devctl/ignition"
	"devctl/internal/base/lists"
	"devctl/internal/etcd/snapshot"
)

// SnapshotVolume returns the name of the volume with a stack's etcd snapshots. All main nodes share it, and it is
// deleted with the stack. Only root can read it on the host, like the nodes' volumes with the CA's key.
func SnapshotVolume(stack string) string { return api.ResourceName(stack, "snapshots") }

// snapshotMount returns the mount of that volume. The first main node creates the volume.
func snapshotMount(stack string, readOnly bool) mount.Mount {
	return stackVolume(stack, SnapshotVolume(stack), api.SnapshotsDir, readOnly)
}

// Snapshots lists the stack's etcd snapshots, the latest first. At least one node must exist, but it does not have to
// run.
func Snapshots(ctx context.Context, stack string) ([]snapshot.Info, error) {
	all, err := readInfos(ctx, stack, snapshotMount(stack, true), snapshot.InfoDir, snapshot.ParseInfo)
	snapshot.Sort(all)
	return all, err
}

// ReadSnapshot calls use with the content of a snapshot.
func ReadSnapshot(ctx context.Context, stack, name string, use func(io.Reader) error) error {
	return readVolume(ctx, stack, snapshotMount(stack, true), snapshot.Data(name), func(_ string, r io.Reader) error { return use(r) })
}

// LatestKeys returns the keys that are newer than the stack's snapshots, or nil if there are none.
func LatestKeys(ctx context.Context, stack string) (keys *snapshot.Latest, err error) {
	err = readVolume(ctx, stack, snapshotMount(stack, true), snapshot.LatestFile, func(_ string, r io.Reader) error { return json.NewDecoder(r).Decode(&keys) })
	if errors.Is(err, errNotInVolume) {
		return nil, nil
	}
	return keys, err
}

// MainNodes returns the names of the existing main nodes and how many of them run. A machine that has never been ready does
// not count: it may have no data, and wait for a quorum.
func MainNodes(ctx context.Context, stack string) (names []string, running int, err error) {
	nodes, err := fromCloud(func(c *Cloud) ([]Node, error) { return c.Nodes(ctx, stack, api.RoleMain) })
	for _, n := range nodes {
		names = append(names, n.Name)
		if n.Running && n.Ready {
			running++
		}
	}
	return names, running, err
}

// RemoveMainNodes removes all main nodes, so that none of them can meet the restored ones.
func RemoveMainNodes(ctx context.Context, stack string) error {
	c, err := Connect()
	if err != nil {
		return err
	}
	defer c.Close()
	release, err := c.hold(ctx, stack)
	if err != nil {
		return err
	}
	defer release()
	return c.removeMachines(ctx, stack, api.RoleMain, func(string) {})
}

// restoreMains creates all main nodes at once, each with the data of its etcd member. No node may found a new cluster,
// and none needs to: a member without data would wait for the others.
func (c *Cloud) restoreMains(ctx context.Context, g Group, log func(string)) error {
	var steps []step
	for _, node := range g.Nodes {
		id, err := c.createNode(ctx, g, node, ignition.EtcdJoin, nil)
		if err != nil {
			return err
		}
		if err := c.putEtcdData(ctx, node, id); err != nil {
			return err
		}
		steps = append(steps, step{kind: start, node: node, id: id})
	}
	return c.applyTogether(ctx, g, steps, true, log)
}

func (c *Cloud) putEtcdData(ctx context.Context, node api.Identity, id string) error {
	data, err := c.EtcdData(ctx, node)
	if err != nil {
		return err
	}
	defer data.Close()
	return c.Call(ctx, "copy etcd data to node "+node.Name, func(ctx context.Context) error {
		return c.CopyInto(ctx, id, path.Dir(api.EtcdDataDir), data)
	})
}

// lost returns an error if the main nodes were a cluster and cannot recover by themselves. If a quorum runs that was
// never ready, a restore was interrupted, and the nodes only need more time.
func lost(g Group, have []Node) error {
	running := lists.Count(have, func(n Node) bool { return n.Running })
	if g.Role != api.RoleMain || anyReady(have) || running > len(g.Nodes)/2 {
		return nil
	}
	return fmt.Errorf("all main nodes of stack %q are gone, and so is their etcd data; services on the other nodes still run, "+
		"but a new control plane would not know them; run `devctl etcd snapshot restore --latest -s %s` "+
		"to bring the main nodes back with the latest snapshot", g.Stack, g.Stack)
}

func anyReady(nodes []Node) bool {
	return slices.ContainsFunc(nodes, func(n Node) bool { return n.Ready })
}
