package secretcmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/secrets"
)

type rotateOptions struct {
	keys    []string // if empty, all passwords
	keep    time.Duration
	timeout time.Duration
}

func newSecretsRotateCommand(sess *session.Session) *cobra.Command {
	var opts rotateOptions
	cmd := &cobra.Command{
		Use:   "rotate [KEY...]",
		Short: "Rotate passwords without downtime",
		Long: `Rotates the given passwords of the stack, or all, to new random ones. Redis does not restart. The command returns
when the new passwords work. Then "devctl outputs --show-secrets" shows them.

The old passwords also work for the time in --keep. Give your applications the new ones before they expire. If an old
password has leaked, use --keep 0s. Connections that are open stay open.

If the command fails or is interrupted, run it again.`,
		Example: `  devctl secrets rotate                      # all passwords
  devctl secrets rotate redis-app --keep 1h
  devctl secrets rotate --keep 0s --yes      # after a theft`,
		Annotations:       cmdutil.Needs(cmdutil.State, cmdutil.PinnedVersion),
		ValidArgsFunction: completeSecrets(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.keys = args
			if opts.keep < 0 {
				return cmdutil.Usagef(cmd, "--keep does not take %q: use a duration, for example 12h", opts.keep)
			}
			if err := session.MayAsk(cmd, sess); err != nil {
				return err
			}
			return runSecretsRotate(cmd.Context(), sess, opts)
		},
	}
	cmdutil.AddTimeout(cmd, &opts.timeout, apply.DeployTimeout, "time limit for the nodes to accept the new passwords")
	cmd.Flags().DurationVar(&opts.keep, "keep", api.KeepPasswords, "how long the old passwords also work")
	return cmd
}

func runSecretsRotate(ctx context.Context, sess *session.Session, opts rotateOptions) error {
	spec, _, err := sess.Standing(ctx)
	if err != nil {
		return err
	}
	if err := sess.CheckUpgraded(ctx); err != nil {
		return err
	}
	passwords, err := sess.SecretsOf(spec).Passwords(opts.keys)
	if err != nil {
		return err
	}
	what := ops.Count(len(passwords), "password", "passwords")
	if err := sess.Prompt().Confirm(ctx, fmt.Sprintf("Replace %s of stack %s? The old ones end after %s.", what, spec.Stack, opts.keep)); err != nil {
		return err
	}
	release, err := sess.Hold(spec.Stack, "secrets rotate")
	if err != nil {
		return err
	}
	defer release()
	sess.Running = strings.Join(append([]string{sess.Running}, opts.keys...), " ") // errors name the command to repeat
	if opts.keep != api.KeepPasswords {
		sess.Running += " --keep " + opts.keep.String()
	}
	err = sess.SecretsOf(spec).Renew(ctx, passwords, sess.Now(), func(ctx context.Context) error {
		return session.UpdateOnly(ctx, sess, spec, secrets.PasswordType, "Creating passwords of stack "+spec.Stack, "Created passwords of stack "+spec.Stack)
	})
	if err != nil {
		return err
	}
	out, err := sess.Outputs(ctx, spec.Stack)
	if err != nil {
		return err
	}
	show := sess.Display()
	defer show.Close()
	work, err := apply.Redeployment(sess, show, spec, out, apply.DeployOptions{Timeout: opts.timeout})
	if err != nil {
		return err
	}
	defer work.Stack.API.Close()
	if err := work.Passwords(ctx, opts.keep); err != nil { // up and deploy would keep the old ones for the usual time
		return &ops.NextError{Err: err, Next: "the old passwords may still work: %s shows the problems, %s tries again", Commands: []string{"status", sess.Arguments()}}
	}
	show.Close()
	sess.Say("Replaced %s of stack %s. %s shows the new ones. The old ones end after %s.", what, spec.Stack, sess.Command("outputs --show-secrets"), opts.keep)
	return nil
}
