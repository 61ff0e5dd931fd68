package upcmd

import (
	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
)

// NewImagesCommand returns the command that `make up` runs while pulumi is compiled.
func NewImagesCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:         "images",
		Short:       "Build the images of local nodes",
		Long:        `Builds the images of local nodes that are missing. "up" does this too.`,
		Example:     "  devctl images",
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			set, err := sess.Images()
			if err != nil {
				return err
			}
			return sess.Host.Artifacts(cmd.Context(), set, func(line string) { sess.Say("%s", line) })
		},
	}
}
