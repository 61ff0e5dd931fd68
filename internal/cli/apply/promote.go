package apply

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/image/bundle"
	"devctl/internal/ops/access"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/serviceimages"
	"devctl/stacks"
)

// addImagesFrom adds the flag that sets opts.From before the command runs.
func addImagesFrom(sess *session.Session, cmd *cobra.Command, opts *deploy.Options) {
	const flag = "images-from"
	from := cmd.Flags().String(flag, "", "take the images that run on `STACK`, without a build; also accepts its access file")
	cmdutil.MustRegister(cmd, flag, completion.Stacks(sess))

	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !cmd.Flags().Changed(flag) {
			return run(cmd, args)
		}

		for _, other := range []string{"pull", "offline", "against"} {
			if cmd.Flags().Changed(other) {
				return cmdutil.Usagef(cmd, "--images-from asks a stack for its images, so it cannot be combined with --%s", other)
			}
		}
		if *from == "" {
			return cmdutil.Usagef(cmd, "--images-from needs the name of a stack")
		}

		project, spec, err := sess.Files()
		if err != nil {
			return err
		}
		if opts.From, err = promotion(cmd.Context(), sess, project, *from, spec); err != nil {
			return fmt.Errorf("take the images of %s: %w", *from, err)
		}
		return run(cmd, args)
	}
}

// promotion asks another stack of the project for its images. from is its name, or an access file for it.
func promotion(ctx context.Context, sess *session.Session, project *stacks.Project, from string,
	to *stacks.Spec) (_ *serviceimages.Promotion, err error) {
	other := *sess
	other.Global.Stack = from
	other.Global.Access = ""
	if strings.ContainsAny(from, "./") {
		if other.Access, err = access.Read(from, sess.Now()); err != nil {
			return nil, err
		}
		other.Global.Stack = other.Access.Stack
		other.Global.Access = from
	}

	spec, err := project.Load(other.Global.Stack)
	if err != nil {
		return nil, err
	}
	controllers, _, err := other.Controllers(ctx)
	if err != nil {
		return nil, err
	}
	defer controllers.Close()

	buckets := sess.BucketsWith(other.AccessKey)
	if other.Global.Access != "" || spec.Facts().Depot {
		buckets = bundle.Through(controllers, buckets) // Close only ends idle connections
	}
	return serviceimages.NewPromotion(ctx, spec, to, controllers, buckets)
}
