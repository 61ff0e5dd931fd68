package cli

import (
	"context"
	"crypto/rand"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/api"
	"devctl/internal/ops"
	"devctl/stacks"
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
			return runSecretsRotate(cmd, d, opts)
		},
	}
	addTimeout(cmd, &opts.timeout, deployTimeout, "time limit for the nodes to accept the new passwords")
	cmd.Flags().DurationVar(&opts.keep, "keep", api.KeepPasswords, "how long the old passwords also work")
	return cmd
}

// passwordsOf returns the passwords of the stack with the given keys, or all.
func passwordsOf(spec *stacks.Spec, keys []string) ([]stacks.Secret, error) {
	var out []stacks.Secret
	for _, key := range keys {
		secret, err := spec.FindSecret(key)
		if err == nil && !secret.Generated {
			err = fmt.Errorf("devctl cannot replace %s, because it did not create it: create another one, and set it with `devctl secrets set %s`", key, key)
		}
		if err != nil {
			return nil, err
		}
		out = append(out, secret)
	}
	if len(keys) > 0 {
		return out, nil
	}
	for _, secret := range spec.Secrets() {
		if secret.Generated {
			out = append(out, secret)
		}
	}
	return out, nil
}

func runSecretsRotate(cmd *cobra.Command, d *deps, opts rotateOptions) error {
	ctx := cmd.Context()
	spec, _, err := d.standing(ctx)
	if err != nil {
		return err
	}
	secrets, err := passwordsOf(spec, opts.keys)
	if err != nil {
		return ops.WithNext(&usageError{command: cmd.CommandPath(), err: err}, d.command("secrets ls")+" lists the keys")
	}
	what := count(len(secrets), "password", "passwords")
	if err := confirm(ctx, d, fmt.Sprintf("Replace %s of stack %s? The old ones end after %s.", what, spec.Stack, opts.keep)); err != nil {
		return err
	}
	release, err := d.hold(spec.Stack, "secrets rotate")
	if err != nil {
		return err
	}
	defer release()
	if err := storePasswords(ctx, d, spec, secrets); err != nil {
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
	if err := work.Passwords(ctx, opts.keep); err != nil {
		return err
	}
	show.Close()
	d.say("Replaced %s of stack %s. %s shows the new ones. The old ones end after %s.", what, spec.Stack, d.command("outputs --show-secrets"), opts.keep)
	return nil
}

// storePasswords stores new random passwords in the stack's state. Until the state has them, they are imported secrets, so any later
// update continues.
func storePasswords(ctx context.Context, d *deps, spec *stacks.Spec, secrets []stacks.Secret) error {
	state, err := d.state(ctx, spec.Stack, false)
	if err != nil {
		return err
	}
	for _, secret := range secrets {
		if err := state.SetSecret(ctx, secret.Config, rand.Text(), d.now()); err != nil {
			return err
		}
	}
	if err := updateOnly(ctx, d, spec, passwordType, "Creating passwords of stack "+spec.Stack, "Created passwords of stack "+spec.Stack); err != nil {
		return err
	}
	for _, secret := range secrets { // otherwise this machine would set them again after a change by another one
		if err := state.RemoveSecret(ctx, secret.Config); err != nil {
			return err
		}
	}
	return nil
}
