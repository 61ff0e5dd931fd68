package stackcmd

import (
	"context"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"devctl/internal/base/lists"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops/drafts"
	"devctl/stacks"
)

// runForServers asks for what a stack on the user's own servers lacks, and for the secrets that the answers need.
func (i *interview) runForServers(cmd *cobra.Command) error {
	ctx := cmd.Context()
	for _, q := range questions {
		if q.prompt = q.onServers; q.prompt == "" || cmd.Flags().Changed(q.flag) || !i.lacks(q) {
			continue
		}
		if err := i.ask(ctx, q); err != nil {
			return err
		}
		if err := i.askSecrets(ctx); err != nil {
			return err
		}
	}
	if err := i.askSecrets(ctx); err != nil {
		return err
	}
	if cmd.Flags().Changed("alarms") || i.draft.Spec.HasReceiver(stacks.ReceiverPing) {
		return nil
	}
	url, err := i.askSecret(ctx, stacks.PingSecret(), "URL of an outside service that tells you when its pings stop")
	if err != nil || url == "" {
		return err
	}
	return i.try(question{set: addReceivers}, stacks.ReceiverPing)
}

// lacks reports whether the draft has no answer yet. That of a copied stack may have one.
func (i *interview) lacks(q question) bool {
	switch q.flag {
	case "backups":
		return i.draft.Spec.BackupFolder() == ""
	case "alarms":
		return !i.draft.Spec.SendsAlarms()
	}
	return slices.ContainsFunc(i.draft.Edit, func(e drafts.EditedNext) bool { return e.Key == q.key })
}

// askSecrets asks once for each secret that the draft needs.
func (i *interview) askSecrets(ctx context.Context) error {
	for _, secret := range unsetSecrets(i.draft.Spec, i.secrets) {
		if _, err := i.askSecret(ctx, secret, "Value of "+secret.Key); err != nil {
			return err
		}
	}
	return nil
}

// askSecret repeats a question until the answer is valid or empty.
func (i *interview) askSecret(ctx context.Context, secret stacks.Secret, prompt string) (string, error) {
	for {
		value, err := i.sess.Prompt().AskHidden(ctx, prompt+" (not shown): ")
		if err != nil {
			return "", err
		}
		problem := secret.Check(value)
		if value == "" || problem == "" {
			i.secrets = append(i.secrets, stacks.SecretValue{Secret: secret, Value: value})
			return value, nil
		}
		fmt.Fprintln(i.sess.Streams.Err, i.sess.ErrStyle().Bad("the value "+problem))
	}
}

// unsetSecrets returns the secrets that the user must give the stack's nodes, without the known ones.
func unsetSecrets(spec *stacks.Spec, known []stacks.SecretValue) []stacks.Secret {
	return lists.Filter(spec.Secrets(), func(secret stacks.Secret) bool {
		isKnown := slices.ContainsFunc(known, func(v stacks.SecretValue) bool { return v.Secret.Key == secret.Key })
		return !secret.Generated && !secret.Optional && !isKnown
	})
}

// storeSecrets gives a new stack the secrets from the interview, and returns those that it has stored. It only warns,
// because the spec is written, and the next steps name the others.
func storeSecrets(ctx context.Context, sess *session.Session, stack string, values []stacks.SecretValue) []stacks.SecretValue {
	values = lists.Filter(values, func(v stacks.SecretValue) bool { return v.Value != "" })
	if len(values) == 0 {
		return nil
	}
	state, err := sess.State(ctx, stack, false)
	if err != nil {
		sess.Warnf("cannot store the secrets: %s.", err)
		return nil
	}
	for i, v := range values {
		if err := state.SetSecret(ctx, v.Secret.Config, v.Value, sess.Now()); err != nil {
			sess.Warnf("cannot store the secret %s: %s.", v.Secret.Key, err)
			return values[:i]
		}
	}
	return values
}

// describeProtection says what a stack on the user's own servers lacks, and what must outlive this machine.
func describeProtection(sess *session.Session, spec *stacks.Spec) []string {
	if len(spec.Servers) == 0 {
		return nil
	}
	on := *sess
	on.Global.Stack = spec.Stack
	return append(view.Unprotected(sess.OutStyle(), spec), "",
		"Keep these outside this machine:",
		"  the repository, and an SSH key for the servers",
		"  the passphrase, which "+on.Command("stack passphrase")+" prints after the first up; it also opens the backups")
}
