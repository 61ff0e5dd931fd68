package cli

import "github.com/spf13/cobra"

// newImagesCommand returns the command that `make up` runs while pulumi is compiled.
func newImagesCommand(d *deps) *cobra.Command {
	return &cobra.Command{
		Use:     "images",
		Hidden:  true,
		Short:   "Build the images of local nodes",
		Long:    `Builds the images of local nodes that are missing. "up" does this too.`,
		Example: "  devctl images",
		Args:    exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			set, err := d.images()
			if err != nil {
				return err
			}
			return d.artifacts(cmd.Context(), set, func(line string) { d.say("%s", line) })
		},
	}
}
