package clustercmd

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops/machines"
)

func NewDrainCommand(sess *session.Session) *cobra.Command {
	var undo bool
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "drain WORKER",
		Short: "Drain a worker: reschedule its services on other workers",
		Long: `Starts each instance on another worker, and stops the old one when the new one is healthy. Services with volumes,
global services and Redis servers stay. On clouds, its load balancer moves too if another worker has none.

The worker gets no new instances until you use --undo, or until its machine is replaced. "up" and "scale"
drain workers by themselves.`,
		Example: `  devctl drain worker-2
  devctl drain worker-2 --undo`,
		Annotations:       cmdutil.Needs(cmdutil.State),
		Args:              cmdutil.Exactly("WORKER"),
		ValidArgsFunction: completion.Nodes(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runDrain(cmd.Context(), sess, args[0], undo, timeout)
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "let the worker take instances again")
	cmdutil.AddTimeout(cmd, &timeout, scaleTimeout, "time limit for the instances to move")
	return cmd
}

func runDrain(ctx context.Context, sess *session.Session, node string, undo bool, timeout time.Duration) error {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()

	if undo {
		limited, cancel := context.WithTimeout(ctx, timeout)
		defer cancel()
		if _, err = c.Drain(limited, api.DrainRequest{Node: node, Undo: true}); err == nil {
			sess.Say("%s takes instances again.", node)
		}
		return err
	}

	show := sess.Display()
	defer show.Close()
	show.Start("Draining " + node)
	staying, err := machines.DrainWorker(ctx, sess.Stack(c), node, timeout)
	if err != nil {
		return err
	}
	show.Done("Drained " + node)

	if len(staying) > 0 {
		sess.Say("These services cannot move, and still run there: %s.", strings.Join(staying, ", "))
	}
	sess.Say("%s lets it take instances again.", sess.Command("drain "+node+" --undo"))
	return nil
}
