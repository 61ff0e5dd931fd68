package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/api"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/snapshot"
	"devctl/stacks"
)

type restoreOptions struct {
	latest bool
	force  string // the stack whose main nodes may be replaced while they run
}

func newSnapshotRestoreCommand(d *deps) *cobra.Command {
	var opts restoreOptions
	cmd := &cobra.Command{
		Use:   "restore [NAME|FILE]",
		Short: "Restore all main nodes from a snapshot of etcd",
		Long: `Replaces all main nodes, and starts a new etcd cluster from the snapshot. Use it when all main nodes are lost, or
too many of them for a quorum. It only works on local.

The other nodes keep running and are found again. The controllers forget all changes after the snapshot. "devctl
up" applies them again. Redis servers stay as they are now, also those that are newer than the snapshot.

While a quorum of main nodes runs or answers, devctl refuses to restore. "devctl up" then replaces missing main
nodes without losing data. --force STACK deletes the running main nodes anyway.

Give the NAME of a snapshot from "devctl etcd snapshot list", a FILE, or --latest. If the restore is interrupted,
run it again: it starts from scratch.`,
		Example: `  devctl etcd snapshot restore --latest
  devctl etcd snapshot restore 20261121T075600.123Z
  devctl etcd snapshot restore before-the-move.db --yes
  devctl etcd snapshot restore --latest --force alpha -s alpha`,
		Args: atMostOne("NAME|FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.latest == (len(args) == 1) {
				return usagef(cmd, "give either the name or file of a snapshot, or --latest")
			}
			if err := mayAsk(cmd, d); err != nil {
				return err
			}
			return runSnapshotRestore(cmd.Context(), d, append(args, "")[0], opts)
		},
	}
	cmd.Flags().BoolVar(&opts.latest, "latest", false, "restore the latest snapshot")
	cmd.Flags().StringVar(&opts.force, "force", "", "delete the running main nodes of `STACK`")
	return cmd
}

func runSnapshotRestore(ctx context.Context, d *deps, wanted string, opts restoreOptions) error {
	spec, err := preflight(ctx, d)
	if err != nil {
		return err
	}
	if spec.Provider != stacks.ProviderLocal {
		return fmt.Errorf("stack %q is on %s: only main nodes on local can be restored from a snapshot", spec.Stack, spec.Provider)
	}
	release, err := d.hold(spec.Stack, restoreOp)
	if err != nil {
		return err
	}
	defer release()
	out, err := d.outputs(ctx, spec.Stack)
	if err != nil {
		return err
	}
	chosen, err := chooseSnapshot(ctx, d, spec, wanted)
	if err != nil {
		return err
	}
	if opts.force != "" && opts.force != spec.Stack {
		return &usageError{err: fmt.Errorf("--force names stack %q, and this is stack %q: nothing was changed", opts.force, spec.Stack)}
	}
	if opts.force == "" {
		connect := func() (ops.Stack, error) { return d.connected(out) }
		if err := ops.CheckLost(ctx, spec, d.snapshots, connect); err != nil {
			return err
		}
	}
	home, err := dataDir(d.getenv)
	if err != nil {
		return err
	}
	dir := filepath.Join(home, "restore-"+spec.Stack) // for secrets
	defer func() { _ = os.RemoveAll(dir) }()
	question := fmt.Sprintf("This replaces the %d main nodes of stack %s and restores etcd from snapshot %s (%s old). Continue?",
		len(spec.Mains()), spec.Stack, chosen.Name, d.now().Sub(chosen.Time).Round(time.Second))
	if err := confirm(ctx, d, question); err != nil { // ask first: the latest keys may change while the question is open
		return err
	}
	// Everything that can fail comes before the first change.
	read := func(use func(io.Reader) error) error {
		if chosen.file == "" {
			return d.snapshots.Read(ctx, spec.Stack, chosen.Name, use)
		}
		f, err := os.Open(chosen.file)
		if err != nil {
			return fmt.Errorf("read snapshot: %w", err)
		}
		defer f.Close()
		return use(f)
	}
	servers, err := d.snapshots.Latest(ctx, spec.Stack)
	if err != nil {
		return err
	}
	packed, err := ops.PackMembers(ctx, spec, chosen.Info, read, servers, filepath.Join(binDir(d.getenv), "etcdutl"), dir)
	if err != nil {
		return err
	}
	return restore(ctx, d, spec, out, chosen, packed)
}

// chooseSnapshot finds the snapshot with the given name or file. Without either, it returns the latest one.
func chooseSnapshot(ctx context.Context, d *deps, spec *stacks.Spec, wanted string) (snapshotView, error) {
	all, err := allSnapshots(ctx, d, spec)
	if err != nil {
		return snapshotView{}, err
	}
	list := d.command("etcd snapshot list")
	if wanted == "" {
		if len(all) == 0 {
			return snapshotView{}, ops.WithNext(fmt.Errorf("there is no snapshot of stack %q", spec.Stack),
				"use a snapshot file if you have one; otherwise "+d.command("destroy")+" and "+d.command("up")+" create the stack again, without its data")
		}
		return all[0], nil
	}
	if i := slices.IndexFunc(all, func(s snapshotView) bool { return s.Name == wanted }); i >= 0 {
		return all[i], nil
	}
	info, err := snapshot.Check(wanted)
	if errors.Is(err, os.ErrNotExist) {
		return snapshotView{}, ops.WithNext(fmt.Errorf("%q is neither the name of a snapshot of stack %q nor a file", wanted, spec.Stack), list+" shows the names")
	}
	if err != nil {
		return snapshotView{}, err
	}
	stat, err := os.Stat(wanted)
	if err != nil {
		return snapshotView{}, err
	}
	info.Name, info.Time = wanted, stat.ModTime()
	return snapshotView{Info: info, file: wanted}, nil
}

// restore replaces the main nodes and waits until all nodes report again.
func restore(ctx context.Context, d *deps, spec *stacks.Spec, out *stacks.Outputs, chosen snapshotView, packed map[string]string) error {
	show := d.display()
	defer show.Close()
	env, err := d.revive(ctx, spec, func(_ context.Context, node api.Identity) (io.ReadCloser, error) {
		return os.Open(packed[node.Name])
	})
	if err != nil {
		return err
	}
	defer env.Close()
	up := func(ctx context.Context, each func(engine.Event)) (engine.Summary, error) {
		// First remove all old members, so the new cluster cannot meet them. If a run stops after this point, run it
		// again.
		if err := d.snapshots.RemoveMainNodes(ctx, spec.Stack); err != nil {
			return engine.Summary{}, err
		}
		summary, err := env.Up(ctx, each)
		summary.Op = restoreOp + " " + quoted(chosen.Name)
		if failed, ok := errors.AsType[*engine.FailedError](err); ok {
			failed.Op = restoreOp
		}
		return summary, err
	}
	if _, err := runOperation(ctx, d, show, up, "Restoring main nodes of stack "+spec.Stack, "Restored main nodes of stack "+spec.Stack); err != nil {
		return err
	}
	show.Start("Waiting for the other nodes of stack " + spec.Stack)
	c, err := d.dial(out)
	if err != nil {
		return err
	}
	defer c.Close()
	st, err := d.stack(c).WaitRecovered(ctx, len(spec.Mains()), func(st api.Status) { showNodes(d, show, spec, st) })
	if err != nil {
		return err
	}
	show.Done("Found the other nodes of stack " + spec.Stack)
	show.Close()
	d.say("Restored the main nodes of stack %s from snapshot %s: %d nodes, %s, deployment %s.",
		spec.Stack, chosen.Name, len(st.Nodes), shardCount(st), st.Deployed)
	return nil
}

// restoreOp is the name of a restore in messages.
const restoreOp = "etcd snapshot restore"
