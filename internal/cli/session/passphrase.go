package session

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"devctl/internal/base/secretfile"
	"devctl/internal/clouds"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/stacks"
)

// passphrases returns the passphrase that replaces the one in the data folder, and the one that it overrides. Both may be "".
func (d *Session) passphrases(stack string) (present, former string) {
	own := strings.TrimSpace(d.Getenv(secretfile.PassphraseVariableOf(stack)))
	general := strings.TrimSpace(d.Getenv(secretfile.PassphraseVariable))
	if d.Variables.rotated != "" {
		return d.Variables.rotated, cmp.Or(own, general)
	}
	return cmp.Or(own, general), general
}

// PassphraseVariable returns the name of the variable that has the stack's passphrase, or "".
func (d *Session) PassphraseVariable(stack string) string {
	for _, name := range []string{secretfile.PassphraseVariableOf(stack), secretfile.PassphraseVariable} {
		if d.Getenv(name) != "" {
			return name
		}
	}
	return ""
}

// Reencrypt gives what this machine has of a stack the present passphrase, see engine.Reencrypt.
func (d *Session) Reencrypt(ctx context.Context, stack string) error {
	o, err := d.signedIn(ctx, stack)
	if err != nil {
		return err
	}
	return clouds.ExplainStateError(engine.Reencrypt(d.InSession(ctx), o))
}

func (d *Session) signedIn(ctx context.Context, stack string) (engine.Options, error) {
	o, err := d.EngineOptions(engine.Options{Stack: stack})
	if err == nil {
		o.Env, err = d.signIn(ctx, o)
	}
	return o, err
}

// RotatePassphrase encrypts everything of a stack with a new passphrase, and returns that. This machine keeps the former
// ones, so another run finishes an interrupted one.
func (d *Session) RotatePassphrase(ctx context.Context, spec *stacks.Spec) (string, error) {
	release, err := d.holdForRotation(ctx, spec.Stack)
	if err != nil {
		return "", err
	}
	defer release()
	if !d.CanDecrypt(ctx, spec) {
		return "", fmt.Errorf("this machine cannot decrypt %s, nothing was changed", spec.SecretsFile())
	}

	o, err := d.signedIn(ctx, spec.Stack)
	if err != nil {
		return "", err
	}
	if d.Variables.rotated, err = engine.Rotate(d.InSession(ctx), o); err == nil {
		err = d.reencryptCopies(ctx, spec)
	}
	return d.Variables.rotated, ops.WithNext(err, "%s starts again", "stack passphrase --rotate")
}

// holdForRotation locks a stack whose state this machine can read, after it has undone an interrupted rotation.
func (d *Session) holdForRotation(ctx context.Context, stack string) (release func(), err error) {
	const command = "stack passphrase --rotate"
	if release, err = d.States.Hold(stack, command); err != nil {
		return nil, err
	}
	err = d.Reencrypt(ctx, stack)
	release()
	if err != nil {
		return nil, err
	}
	if _, err := d.Engine(ctx, engine.Options{Stack: stack}); err != nil { // it checks a state in a bucket
		return nil, err
	}

	if release, err = d.Hold(stack, command); err != nil {
		return nil, err
	}
	if d.held != nil && d.held.Unsure != nil && d.held.HasState {
		release()
		return nil, fmt.Errorf("too few servers of stack %q answer to get the new passphrase, nothing was changed", stack)
	}
	return release, nil
}

// reencryptCopies gives the present passphrase to what is outside the state.
func (d *Session) reencryptCopies(ctx context.Context, spec *stacks.Spec) error {
	if d.held != nil {
		copies, err := d.StateCopies(ctx, spec.Stack)
		if err != nil {
			return err
		}
		if err := d.held.Reencrypt(ctx, *copies); err != nil {
			return fmt.Errorf("copy the state to the servers: %w", err)
		}
	}

	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil {
		return err
	}
	if file.Key == nil && (spec.IsPersonal() || len(spec.Services) == 0) { // otherwise an old commit may have had the file
		return nil
	}
	keys, err := d.VariableKeys(spec)
	if err != nil {
		return err
	}
	return keys.Rotate(ctx, file)
}
