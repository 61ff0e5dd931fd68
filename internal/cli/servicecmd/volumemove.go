package servicecmd

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops/volumes"
)

func newVolumeMoveCommand(sess *session.Session) *cobra.Command {
	return cmdutil.WithTimeout(&cobra.Command{
		Use:   "move VOLUME NODE",
		Short: "Migrate a volume and its services to another node",
		Long: `Stops the services of a volume, copies it to the other node, and starts them there. Their other volumes move too.
If the copy fails, they start again where they were. The controllers do this, so it continues if devctl is interrupted.`,
		Example:           `  devctl volume move data worker-2`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("VOLUME", "NODE"),
		ValidArgsFunction: completion.Volumes(sess),
		RunE: sess.Asking(func(cmd *cobra.Command, args []string) error {
			return runVolumeMove(cmd.Context(), sess, args[0], args[1])
		}),
	})
}

func runVolumeMove(ctx context.Context, sess *session.Session, name, node string) error {
	return withVolume(ctx, sess, name, func(known volumes.Volumes, v volumes.Volume) error {
		if v.Node == node {
			sess.Say("Volume %s is already on %s.", name, node)
			return nil
		}

		move, err := known.PlanMove(ctx, v, node)
		if err != nil {
			return err
		}
		what := fmt.Sprintf("%s from %s to %s", strings.Join(move.Names, ", "), v.Node, node)
		if err := sess.Prompt().Confirm(ctx, "Move "+what+"? The services stop during the copy."); err != nil {
			return err
		}

		show := sess.Display()
		defer show.Close()
		if err := move.Run(ctx, show); err != nil {
			return err
		}
		sess.Say("Moved %s.", what)
		return nil
	})
}
