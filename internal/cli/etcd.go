package cli

import (
	"context"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/cli/output"
	"devctl/internal/clouds/localcloud"
	"devctl/internal/etcd/snapshot"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

type localSnapshots struct{}

func (localSnapshots) List(ctx context.Context, stack string) ([]snapshot.Info, error) {
	return localcloud.Snapshots(ctx, stack)
}

func (localSnapshots) Read(ctx context.Context, stack, name string, use func(io.Reader) error) error {
	return localcloud.ReadSnapshot(ctx, stack, name, use)
}

func (localSnapshots) Latest(ctx context.Context, stack string) (*snapshot.Latest, error) {
	return localcloud.LatestKeys(ctx, stack)
}

func (localSnapshots) MainNodes(ctx context.Context, stack string) ([]string, int, error) {
	return localcloud.MainNodes(ctx, stack)
}

func (localSnapshots) RemoveMainNodes(ctx context.Context, stack string) error {
	return localcloud.RemoveMainNodes(ctx, stack)
}

func newEtcdCommand(d *deps) *cobra.Command {
	return newGroup(&cobra.Command{
		Use:   "etcd",
		Short: "Back up and restore etcd",
		Long: `etcd runs on the main nodes and stores everything that the controllers know: what is deployed, what runs where,
permissions, and the services' passwords. If you lose one main node, it is replaced. If you lose all of them,
Redis and the endpoint keep running, and you can restore the main nodes from a snapshot.`,
		Example: `  devctl etcd snapshot list
  devctl etcd snapshot save before-the-move.db
  devctl etcd snapshot restore --latest`,
	}, newGroup(&cobra.Command{
		Use:   "snapshot",
		Short: "Create, list and restore snapshots of etcd",
		Long: `The leading controller takes a snapshot a few seconds after each change, and every 15 minutes. Snapshots survive
the loss of all main nodes, but are removed with the stack:

- On local, the last 24 are in a Docker volume of the stack.
- On AWS, those of the last week are in the stack's bucket.
- On DigitalOcean, none are kept, because droplets have no access to Spaces. Run "devctl etcd snapshot save".

Snapshots contain passwords, so only their owner can read the files.`,
		Example: `  devctl etcd snapshot list -o json | jq -r '.[0].name'
  devctl etcd snapshot save
  devctl etcd snapshot restore 20261121T075600.123Z`,
	}, newSnapshotSaveCommand(d), newSnapshotListCommand(d), newSnapshotRestoreCommand(d)))
}

func newSnapshotSaveCommand(d *deps) *cobra.Command {
	return &cobra.Command{
		Use:   "save [FILE]",
		Short: "Save a snapshot of etcd on this machine",
		Long: `Takes a snapshot now and writes it to FILE. Without FILE, it writes to devctl's data folder, which keeps the last
24 of each stack. The file only appears when it is complete and its hash is correct. It contains the stack's
passwords, so only you can read it.`,
		Example: `  devctl etcd snapshot save
  devctl etcd snapshot save before-the-move.db`,
		Args: atMostOne("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runSnapshotSave(cmd.Context(), d, append(args, "")[0])
		},
	}
}

func newSnapshotListCommand(d *deps) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List the snapshots of etcd, the latest first",
		Long: `Lists the snapshots of the controllers, and those that "devctl etcd snapshot save" wrote to devctl's data folder.
It works without a running main node.`,
		Example: `  devctl etcd snapshot list
  devctl etcd snapshot list -o json | jq -r '.[0].name'`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runSnapshotList(cmd.Context(), d, format) },
	}
	addFormat(cmd, &format)
	return cmd
}

// snapshotsOf returns the snapshots of a stack.
func (d *deps) snapshotsOf(spec *stacks.Spec) (ops.Snapshots, error) {
	home, err := host.DataDir(d.getenv)
	return ops.Snapshots{Spec: spec, Home: home, Local: d.snapshots, Volume: localcloud.SnapshotVolume(spec.Stack)}, err
}

func runSnapshotList(ctx context.Context, d *deps, format output.Format) error {
	spec, err := d.spec()
	if err != nil {
		return err
	}
	snapshots, err := d.snapshotsOf(spec)
	if err != nil {
		return err
	}
	all, err := snapshots.List(ctx)
	if err != nil {
		return err
	}
	return output.Write(d.streams.Out, format, all, func(w io.Writer) error {
		if len(all) == 0 {
			_, err := fmt.Fprintf(w, "There is no snapshot of stack %s.\n", spec.Stack)
			return err
		}
		g := output.NewGrid("NAME", "AGE", "SIZE", "REVISION", "SHA256", "WHERE")
		for _, s := range all {
			g.Row(s.Name, d.now().Sub(s.Time).Round(time.Second).String(), kib(s.Size), fmt.Sprint(s.Revision), s.SHA256[:12], s.Where)
		}
		return g.Write(w)
	})
}

func runSnapshotSave(ctx context.Context, d *deps, file string) error {
	spec, err := d.spec()
	if err != nil {
		return err
	}
	c, _, err := d.reach(ctx, spec.Stack)
	if err != nil {
		return err
	}
	defer c.Close()
	snapshots, err := d.snapshotsOf(spec)
	if err != nil {
		return err
	}
	file, revision, err := d.stack(c).SaveSnapshot(ctx, snapshots.Dir(), file, d.now())
	if err != nil {
		return err
	}
	d.say("Saved a snapshot of stack %s at revision %d to %s. It contains passwords, so keep it secret.", spec.Stack, revision, file)
	return nil
}
