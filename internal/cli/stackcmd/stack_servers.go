package stackcmd

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/base/secretfile"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/statecopy"
	"devctl/stacks"
)

// runImportFromServers continues with the copy of the state that the stack's servers keep.
func runImportFromServers(cmd *cobra.Command, sess *session.Session, opts stackImportOptions) error {
	ctx := cmd.Context()
	spec, err := sess.Spec()
	if err != nil {
		return err
	}
	release, err := sess.States.Hold(spec.Stack, "stack import")
	if err != nil {
		return err
	}
	defer release()

	copies, err := sess.StateCopies(ctx, spec.Stack)
	if err != nil {
		return err
	}
	if copies == nil {
		return cmdutil.Usagef(cmd, "--from-servers needs a stack on your own servers whose state is not in a bucket")
	}
	fetched, err := copies.Fetch(ctx, sess.Locker(copies))
	if err != nil {
		return err
	}

	if err := decrypt(ctx, sess, spec, copies, fetched); err != nil {
		return err
	}
	if session.UsesPassphrase(spec) {
		_ = sess.Reencrypt(ctx, spec.Stack) // after a colleague's rotation; the import reports a state that stays unreadable
	}

	if opts.force {
		what := "the state and the imported secrets"
		if opts.keepSecrets {
			what = "the state"
		}
		question := fmt.Sprintf("Replace %s of stack %s with the servers' copy?", what, spec.Stack)
		if err := sess.Prompt().Confirm(ctx, question); err != nil {
			return err
		}
	}

	state, err := sess.Engine(ctx, engine.Options{Stack: spec.Stack}) // again, because it may have a passphrase now
	if err != nil {
		return err
	}
	copies.State = state
	resources, err := state.CheckState(fetched.State())
	if err != nil {
		return fmt.Errorf("import into stack %q: %w; nothing was changed", spec.Stack, err)
	}

	choice := statecopy.ImportOptions{Force: opts.force, KeepSecrets: opts.keepSecrets}
	imported, err := copies.Import(ctx, fetched, choice)
	if err != nil {
		return err
	}

	if fetched.Doubt != nil {
		sess.Warnf("another server may have a newer copy: %s.", strings.ReplaceAll(fetched.Doubt.Error(), "\n", "; "))
	}
	text := describeImport(sess, spec.Stack, fetched.Version, imported)
	return sess.Write(opts.format, importedView{Stack: spec.Stack, Resources: resources}, text)
}

func describeImport(sess *session.Session, stack string, copied statecopy.Version, imported statecopy.Imported) string {
	saved := fmt.Sprintf("It was saved at %s by %s.", copied.Time.Format(time.RFC3339), copied.By)
	switch {
	case !imported.State:
		return fmt.Sprintf("No changes: this machine has the newest state of stack %s.", stack)
	case !imported.Secrets:
		const text = "Imported the state of stack %s, and kept this machine's imported secrets.\n" +
			"%s %s applies your secrets, and copies them for other machines."
		return fmt.Sprintf(text, stack, saved, sess.Command("up"))
	}
	const text = "Imported the state of stack %s, with its secrets and the key for its backups.\n%s %s shows the stack."
	return fmt.Sprintf(text, stack, saved, sess.Command("status"))
}

// decrypt asks for the passphrase if this machine has none or another one, and keeps it.
func decrypt(ctx context.Context, sess *session.Session, spec *stacks.Spec, copies *statecopy.Copies, fetched *statecopy.Fetched) error {
	err := fetched.Decrypt(ctx, copies.Cipher)
	if !session.UsesPassphrase(spec) {
		return err
	}
	if variable := sess.PassphraseVariable(spec.Stack); variable != "" {
		if err == nil {
			sess.Say("devctl does not store %s, so keep it set for this stack.", variable)
		}
		return err
	}
	if !errors.As(err, new(*statecopy.LockedError)) {
		return err
	}

	o, err := sess.EngineOptions(engine.Options{Stack: spec.Stack})
	if err != nil {
		return err
	}
	const whereIs = "%s prints it on a machine with the state"
	if o.Passphrase, err = readPassphrase(ctx, sess, spec.Stack); err != nil {
		return err
	}
	if o.Passphrase == "" {
		err := fmt.Errorf("the state of stack %q needs its passphrase: type it on a terminal, pass it on stdin, or set %s",
			spec.Stack, secretfile.PassphraseVariable)
		return ops.WithNext(err, whereIs, "stack passphrase")
	}

	err = fetched.Decrypt(ctx, engine.Passphrase{Options: o})
	if errors.As(err, new(*statecopy.LockedError)) {
		err = fmt.Errorf("that is not the passphrase of stack %q, nothing was changed", spec.Stack)
		return ops.WithNext(err, whereIs, "stack passphrase")
	}
	if err != nil {
		return err
	}
	return engine.Passphrase{Options: o}.Keep()
}

func readPassphrase(ctx context.Context, sess *session.Session, stack string) (string, error) {
	if sess.Streams.InTerminal {
		return sess.Prompt().AskHidden(ctx, "Passphrase of stack "+stack+" (not shown): ")
	}
	text, err := session.ReadText(sess, "-")
	if err != nil {
		return "", fmt.Errorf("read the passphrase from stdin: %w", err)
	}
	return strings.TrimSpace(string(text)), nil
}
