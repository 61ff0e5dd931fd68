package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/internal/base/secretfile"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/secrets"
	"devctl/internal/ops/variablekeys"
	"devctl/stacks"
)

// passphrases returns the passphrase that replaces the one in the data folder, and the one that it overrides. Both may be "".
func (s *Session) passphrases(stack string) (present, former string) {
	own := strings.TrimSpace(s.Getenv(secretfile.PassphraseVariableOf(stack)))
	general := strings.TrimSpace(s.Getenv(secretfile.PassphraseVariable))
	if s.Variables.rotated != "" {
		return s.Variables.rotated, cmp.Or(own, general)
	}
	return cmp.Or(own, general), general
}

// PassphraseVariable returns the name of the variable that has the stack's passphrase, or "".
func (s *Session) PassphraseVariable(stack string) string {
	for _, name := range []string{secretfile.PassphraseVariableOf(stack), secretfile.PassphraseVariable} {
		if s.Getenv(name) != "" {
			return name
		}
	}
	return ""
}

// Reencrypt gives what this machine has of a stack the present passphrase, see engine.Reencrypt.
func (s *Session) Reencrypt(ctx context.Context, stack string) error {
	o, err := s.signedIn(ctx, stack)
	if err != nil {
		return err
	}
	return engine.Reencrypt(s.InSession(ctx), o)
}

func (s *Session) signedIn(ctx context.Context, stack string) (engine.Options, error) {
	o, err := s.EngineOptions(engine.Options{Stack: stack})
	if err == nil {
		o.Env, err = s.signIn(ctx, o)
	}
	return o, err
}

// RotatePassphrase encrypts everything of a stack with a new passphrase, and returns that. This machine keeps the former
// ones, so another run finishes an interrupted one.
func (s *Session) RotatePassphrase(ctx context.Context, spec *stacks.Spec) (string, error) {
	release, err := s.holdForRotation(ctx, spec.Stack)
	if err != nil {
		return "", err
	}
	defer release()
	if !s.CanDecrypt(ctx, spec) {
		return "", fmt.Errorf("this machine cannot decrypt %s, nothing was changed", spec.SecretsFile())
	}

	o, err := s.signedIn(ctx, spec.Stack)
	if err != nil {
		return "", err
	}
	if s.Variables.rotated, err = engine.Rotate(s.InSession(ctx), o); err == nil {
		err = s.reencryptCopies(ctx, spec)
	}
	return s.Variables.rotated, ops.WithNext(err, "%s starts again", "stack passphrase --rotate")
}

// holdForRotation locks a stack whose state this machine can read, after it has undone an interrupted rotation.
func (s *Session) holdForRotation(ctx context.Context, stack string) (release func(), err error) {
	const command = "stack passphrase --rotate"
	if release, err = s.States.Hold(stack, command); err != nil {
		return nil, err
	}
	err = s.Reencrypt(ctx, stack)
	release()
	if err != nil {
		return nil, err
	}
	if _, err := s.Engine(ctx, engine.Options{Stack: stack}); err != nil { // it checks a state in a bucket
		return nil, err
	}

	if release, err = s.Hold(stack, command); err != nil {
		return nil, err
	}
	if s.held != nil && s.held.Unsure != nil && s.held.HasState {
		release()
		return nil, fmt.Errorf("too few servers of stack %q answer to get the new passphrase, nothing was changed", stack)
	}
	return release, nil
}

// reencryptCopies gives the present passphrase to what is outside the state.
func (s *Session) reencryptCopies(ctx context.Context, spec *stacks.Spec) error {
	if s.held != nil {
		copies, err := s.StateCopies(ctx, spec.Stack)
		if err != nil {
			return err
		}
		if err := s.held.Reencrypt(ctx, *copies); err != nil {
			return fmt.Errorf("copy the state to the servers: %w", err)
		}
	}
	return s.RotateVariablesKey(ctx, spec)
}

// RotateVariablesKey gives the file with the stack's secret variables a new key.
func (s *Session) RotateVariablesKey(ctx context.Context, spec *stacks.Spec) error {
	file, err := secretfile.Read(spec.SecretsFile())
	if err != nil {
		return err
	}
	if file.Key == nil && (spec.IsPersonal() || len(spec.Services) == 0) { // otherwise an old commit may have had the file
		return nil
	}
	keys, err := s.VariableKeys(spec)
	if err != nil {
		return err
	}
	return keys.Rotate(ctx, file)
}

// RotateServiceKey rotates the key of the generated secrets of a running stack that the caller has locked.
func (s *Session) RotateServiceKey(ctx context.Context, spec *stacks.Spec) error {
	state, err := s.State(ctx, spec.Stack, false)
	if err != nil {
		return err
	}
	resources, err := state.Resources(ctx)
	if err != nil && !errors.Is(err, engine.ErrNoStack) {
		return err
	}
	if slices.ContainsFunc(resources, func(r engine.Resource) bool { return r.Foreign }) {
		s.Warnf("your own Pulumi program manages stack %s, so its generated secrets keep their key.", spec.Stack)
		return nil
	}

	err = s.WithControllers(ctx, func(c Cluster, out *stacks.Outputs) error {
		return variablekeys.RotateStackKey(ctx, c, out.VaultKey(), func(next string) error {
			spec.RotatedServiceKey = next
			what := " the key of the generated secrets of stack " + spec.Stack
			return UpdateOnly(ctx, s, spec, secrets.PasswordType, "Rotating"+what, "Rotated"+what)
		})
	})
	if err != nil {
		return fmt.Errorf("rotate the key of the generated secrets: %w", err)
	}
	return nil
}
