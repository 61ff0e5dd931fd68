package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/ops"
)

type rotateOptions struct {
	keys    []string // if empty, all passwords
	keep    time.Duration
	timeout time.Duration
}

func newSecretsRotateCommand(d *deps) *cobra.Command {
	var opts rotateOptions
	cmd := &cobra.Command{
		Use:   "rotate [KEY...]",
		Short: "Replace passwords while clients keep working",
		Long: `Replaces the given passwords of the stack, or all, with new random ones. Redis does not restart. The command returns
when the new passwords work. Then "devctl outputs --show-secrets" shows them.

The old passwords also work for the time in --keep. Give your programs the new ones before it ends. If somebody knows
an old password, use --keep 0s. Connections that are open stay open.

If the command fails or is interrupted, run it again.`,
		Example: `  devctl secrets rotate                      # all passwords
  devctl secrets rotate redis-app --keep 1h
  devctl secrets rotate --keep 0s --yes      # after a theft`,
		ValidArgsFunction: completeSecrets(d),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.keys = args
			if opts.keep < 0 {
				return usagef(cmd, "--keep does not take %q: use a duration, for example 12h", opts.keep)
			}
			if err := mayAsk(cmd, d); err != nil {
				return err
			}
			return runSecretsRotate(cmd.Context(), d, opts)
		},
	}
	addTimeout(cmd, &opts.timeout, deployTimeout, "time limit for the nodes to accept the new passwords")
	cmd.Flags().DurationVar(&opts.keep, "keep", api.KeepPasswords, "how long the old passwords also work")
	return cmd
}

func runSecretsRotate(ctx context.Context, d *deps, opts rotateOptions) error {
	spec, _, err := d.standing(ctx)
	if err != nil {
		return err
	}
	secrets, err := d.secretsOf(spec).Passwords(opts.keys)
	if err != nil {
		return err
	}
	what := ops.Count(len(secrets), "password", "passwords")
	if err := confirm(ctx, d, fmt.Sprintf("Replace %s of stack %s? The old ones end after %s.", what, spec.Stack, opts.keep)); err != nil {
		return err
	}
	release, err := d.hold(spec.Stack, "secrets rotate")
	if err != nil {
		return err
	}
	defer release()
	d.running = strings.Join(append([]string{d.running}, opts.keys...), " ") // errors name the command to repeat
	if opts.keep != api.KeepPasswords {
		d.running += " --keep " + opts.keep.String()
	}
	err = d.secretsOf(spec).Renew(ctx, secrets, d.now(), func(ctx context.Context) error {
		return updateOnly(ctx, d, spec, ops.PasswordType, "Creating passwords of stack "+spec.Stack, "Created passwords of stack "+spec.Stack)
	})
	if err != nil {
		return err
	}
	out, err := d.outputs(ctx, spec.Stack)
	if err != nil {
		return err
	}
	show := d.display()
	defer show.Close()
	work, err := redeployment(d, show, spec, out, opts.timeout)
	if err != nil {
		return err
	}
	defer work.Stack.API.Close()
	if err := work.Passwords(ctx, opts.keep); err != nil { // up and deploy would keep the old ones for the usual time
		return &ops.NextError{Err: err, Next: "the old passwords may still work: %s shows the problems, %s tries again", Commands: []string{"status", d.arguments()}}
	}
	show.Close()
	d.say("Replaced %s of stack %s. %s shows the new ones. The old ones end after %s.", what, spec.Stack, d.command("outputs --show-secrets"), opts.keep)
	return nil
}
