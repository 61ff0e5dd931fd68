package stackcmd

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/base/secretfile"
	"devctl/internal/cli/apply"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/stacks"
)

func newStackPassphraseCommand(sess *session.Session) *cobra.Command {
	var rotate bool
	cmd := &cobra.Command{
		Use:   "passphrase",
		Short: "Print or replace the passphrase of a stack's secrets",
		Long: `Prints the passphrase that encrypts the stack's state and secrets. Store it in a password manager: another machine
needs it for "devctl stack import". devctl generates one for each stack on servers or a cloud, and one for all local
stacks. DEVCTL_PASSPHRASE_PROD replaces that of the stack prod, and DEVCTL_PASSPHRASE that of any stack.

With --rotate, it first gives the stack a new one. If that is interrupted, run it again.`,
		Example: `  devctl stack passphrase -s prod
  devctl stack passphrase -s prod --rotate`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if rotate {
				if err := session.MayAsk(cmd, sess); err != nil {
					return err
				}
			}
			return runStackPassphrase(cmd.Context(), sess, rotate)
		},
	}
	cmd.Flags().BoolVar(&rotate, "rotate", false, "encrypt the stack's state and secrets with a new passphrase")
	return cmd
}

func runStackPassphrase(ctx context.Context, sess *session.Session, rotate bool) error {
	spec, err := sess.Spec()
	if err != nil {
		return err
	}
	if !session.UsesPassphrase(spec) {
		return fmt.Errorf("stack %q has no passphrase: its secrets are encrypted with %s", spec.Stack, spec.State.Secrets)
	}
	if rotate {
		return rotatePassphrase(ctx, sess, spec)
	}

	// A machine without the state must not pass off its own passphrase as that of a running stack.
	if err := sess.CheckHasState(ctx, spec.Stack); err != nil {
		return err
	}
	if _, err := sess.Read(ctx, spec.Stack); err != nil && !errors.Is(err, engine.ErrNoStack) {
		return err
	}
	o, err := sess.EngineOptions(engine.Options{Stack: spec.Stack})
	if err != nil {
		return err
	}
	phrase, err := engine.Passphrase{Options: o}.Text()
	if err != nil {
		return err
	}
	_, err = fmt.Fprintln(sess.Streams.Out, phrase)
	return err
}

func rotatePassphrase(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	question := fmt.Sprintf("Give stack %s a new passphrase? Colleagues and CI need it afterwards.", spec.Stack)
	if err := sess.Prompt().Confirm(ctx, question); err != nil {
		return err
	}
	phrase, err := sess.RotatePassphrase(ctx, spec)
	if err != nil {
		return err
	}

	if _, err := fmt.Fprintln(sess.Streams.Out, phrase); err != nil {
		return err
	}
	variable := secretfile.PassphraseVariableOf(spec.Stack)
	sess.Say("Store the new passphrase in your password manager, and in %s for colleagues and CI. Commit %s, if it has changed.",
		variable, spec.SharedSecretsFile())
	if set := sess.PassphraseVariable(spec.Stack); set != "" {
		sess.Warnf("%s still has the former passphrase: unset it, or set %s to the new one.", set, variable)
	}
	if !apply.IsUp(ctx, sess, spec.Stack) {
		return nil
	}

	if err := sess.ShareVariablesKey(ctx, spec); err != nil {
		err = fmt.Errorf("the passphrase is new, but %w", err)
		return &ops.NextError{Err: err, Next: "keep both passphrases until %s and %s have worked", Commands: []string{"up", "backup create"}}
	}
	if spec.Facts().Remote {
		return backUpWithNewPassphrase(ctx, sess, spec)
	}
	return nil
}

// backUpWithNewPassphrase takes a backup whose key opens with the new passphrase. That key also opens the older ones.
func backUpWithNewPassphrase(ctx context.Context, sess *session.Session, spec *stacks.Spec) error {
	wrapped, err := sess.KeepBackupKey(ctx, spec)
	if err == nil && !wrapped {
		err = errors.New("the controllers have not taken their key")
	}
	if err == nil {
		err = sess.WithStack(ctx, func(s ops.Stack, _ *stacks.Outputs) error {
			_, err := backups.Create(ctx, s, time.Hour)
			return err
		})
	}
	if err != nil {
		err = fmt.Errorf("the passphrase is new, but the backups only open with the former one: %w", err)
		return &ops.NextError{Err: err, Next: "keep both until %s has worked", Commands: []string{"backup create"}}
	}
	return nil
}
