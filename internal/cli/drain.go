package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
)

func newDrainCommand(d *deps) *cobra.Command {
	var undo bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "drain WORKER",
		Short: "Move your services away from a worker",
		Long: `Starts each instance on another worker, and stops the old one when the new one is healthy. Services with volumes,
global services and Redis servers stay.

The worker gets no new instances until you use --undo, or until its machine is replaced. "up" on local stacks and
"scale" on AWS drain workers by themselves.`,
		Example: `  devctl drain worker-2
  devctl drain worker-2 --undo`,
		Args:              exactly("WORKER"),
		ValidArgsFunction: completeNodes(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runDrain(cmd.Context(), d, args[0], undo, timeout)
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "let the worker take instances again")
	addTimeout(cmd, &timeout, scaleTimeout, "time limit for the instances to move")
	return cmd
}

func runDrain(ctx context.Context, d *deps, node string, undo bool, timeout time.Duration) error {
	c, _, err := d.controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if undo {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if _, err = c.Drain(limited, api.DrainRequest{Node: node, Undo: true}); err == nil {
			d.say("%s takes instances again.", node)
		}
		return err
	}
	show := d.display()
	defer show.Close()
	show.Start("Draining " + node)
	staying, err := d.stack(c).DrainWorker(ctx, node, timeout)
	if err != nil {
		return err
	}
	show.Done("Drained " + node)
	if len(staying) > 0 {
		d.say("These services cannot move, and still run there: %s.", strings.Join(staying, ", "))
	}
	d.say("%s lets it take instances again.", d.command("drain "+node+" --undo"))
	return nil
}
