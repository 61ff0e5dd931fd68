// Package secretcmd has the commands for secrets, certificates and access.
package secretcmd

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/internal/ops/secrets"
	"devctl/stacks"
)

func NewSecretsCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "secrets",
		Short: "Manage passwords, credentials and secret environment variables",
		Long: `A stack has passwords, which devctl generates unless you import them. On some providers it also needs credentials,
which only you have. devctl encrypts imported secrets as devctl:state.secrets says. Only "get" and "export" show
values.

Any other key, such as STRIPE_KEY, is a variable for the stack's Compose files. These variables are encrypted in
stacks/Pulumi.STACK.secrets. Commit that file: everybody who can deploy the stack can use it. For a local stack
without a shared state, colleagues set their own values, which stay on their machines.`,
		Example: `  devctl secrets set STRIPE_KEY -s prod
  devctl secrets example > ~/local.secrets
  devctl secrets import ~/local.secrets
  devctl secrets list`,
	}, newSecretsListCommand(sess), newSecretsGetCommand(sess), newSecretsSetCommand(sess), newSecretsImportCommand(sess),
		newSecretsExportCommand(sess), newSecretsRotateCommand(sess), newSecretsRemoveCommand(sess), newSecretsExampleCommand(sess))
}

func newSecretsListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the secrets of a stack, without their values",
		Long: `Lists every secret of the stack, where its value comes from (generated, imported, environment), and when it was
set. Set the missing ones before you run "devctl up".`,
		Example: `  devctl secrets list
  devctl secrets list -s prod -o json | jq -r '.[] | select(.from == "missing") | .key'`,
		Annotations: cmdutil.Needs(cmdutil.Project),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			spec, err := sess.OwnSpec()
			if err != nil {
				return err
			}
			return writeSecrets(cmd.Context(), sess, spec, format)
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

// writeSecrets prints the secrets of a stack. If keys are given, a table only has their rows.
func writeSecrets(ctx context.Context, sess *session.Session, spec *stacks.Spec, format output.Format,
	keys ...string) error {
	views, err := listOwn(ctx, sess, spec)
	if err != nil {
		return err
	}
	variables, err := listVariables(ctx, sess, spec)
	if err != nil {
		return err
	}
	views = append(views, variables...)
	switch {
	case format != output.Table:
	case len(keys) == 0:
		views = slices.DeleteFunc(views, func(v secrets.Secret) bool { return spec.IsIdle(v.Key) && v.From == secrets.FromGenerated })
	default:
		if views = lists.Filter(views, func(v secrets.Secret) bool { return slices.Contains(keys, v.Key) }); len(views) == 0 {
			return nil
		}
	}
	s := sess.OutStyle()
	g := output.NewGrid("KEY", "FROM", "SET", "FOR")
	for _, v := range views {
		set := ""
		if v.Set != nil {
			set = v.Set.Local().Format(time.DateTime)
		}
		from := v.From
		if from == secrets.FromNowhere {
			from = s.Bad(from)
		}
		g.Row(v.Key, from, set, s.Faint(v.Doc))
	}
	return output.Write(sess.Streams.Out, format, views, g.Write)
}

func newSecretsImportCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "import [FILE|-]",
		Short: "Import secrets from a .env file or a copy of secrets.example",
		Long: `Imports every KEY=VALUE line of a file or of stdin. If a key is unknown, a placeholder was not replaced or a value
is invalid, nothing is imported. devctl then lists all problems with their lines, but without values. The next
"devctl up" replaces generated passwords with the imported ones.

In a stack with Compose files, a key that devctl does not use itself is a secret variable for these files. It replaces
a plain one. "devctl config set --file" sorts plain from secret variables instead.

Afterwards, git, builds and mounts leave out the file.`,
		Example: `  devctl secrets import ~/prod.secrets -s prod
  pass show devctl/prod | devctl secrets import -s prod -`,
		Annotations: cmdutil.Needs(cmdutil.Project),
		Args:        cmdutil.AtMostOne("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runSecretsImport(cmd, sess, append(args, "-")[0], format)
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runSecretsImport(cmd *cobra.Command, sess *session.Session, file string, format output.Format) error {
	ctx := cmd.Context()
	spec, err := sess.OwnSpec()
	if err != nil {
		return err
	}
	if file == "-" && sess.Streams.InTerminal {
		return cmdutil.Usagef(cmd, "FILE is missing, and stdin is a terminal: usage: %s", cmd.UseLine())
	}
	data, err := session.ReadText(sess, file)
	if err != nil {
		return cmdutil.Usagef(cmd, "read secrets: %w", err)
	}
	name := file
	if file == "-" {
		name = "stdin"
	} else if info, err := os.Stat(file); err == nil && info.Mode().Perm()&host.NobodyElse != 0 {
		sess.Warnf("others can read %s (mode %04o): chmod 600 it, or remove it.", file, info.Mode().Perm())
	}
	if filepath.Base(file) != spec.VariablesFile() {
		sess.KeepImportPrivate(file)
	}
	values, err := parseInput(spec, name, data)
	if err != nil {
		return ops.WithNext(&cmdutil.UsageError{Command: cmd.CommandPath(), Err: err}, sess.Command("secrets example")+" shows every key")
	}
	return setSecrets(ctx, sess, spec, values, format)
}

// setSecrets saves the values for the stack and shows the result.
func setSecrets(ctx context.Context, sess *session.Session, spec *stacks.Spec, in input, format output.Format) error {
	if len(in.own) > 0 && sess.InApp() {
		return refuseOwn(in.own[0].Secret.Key)
	}
	if err := setVariables(ctx, sess, spec, in.variables); err != nil {
		return err
	}
	values, keys := in.own, session.SortedKeys(in.variables)
	if len(values) == 0 {
		return writeSecrets(ctx, sess, spec, format, keys...)
	}
	release, err := sess.HoldSecrets(spec.Stack)
	if err != nil {
		return err
	}
	defer release()
	state, err := sess.State(ctx, spec.Stack, false)
	if err != nil {
		return err
	}
	for i, value := range values {
		if err := state.SetSecret(ctx, value.Secret.Config, value.Value, sess.Now()); err != nil {
			return ops.WithNext(fmt.Errorf("%s set; then: %w", ops.Count(i, "secret was", "secrets were"), err), "run the command again")
		}
		keys = append(keys, value.Secret.Key)
	}
	sess.Say("Set %s of stack %s. %s applies the change.", ops.Count(len(values), "secret", "secrets"), spec.Stack, sess.Command("up"))
	return writeSecrets(ctx, sess, spec, format, keys...)
}

func newSecretsSetCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "set KEY|KEY=VALUE...",
		Short: "Set secrets, from arguments, stdin or a hidden prompt",
		Long: `Sets secrets of the stack, or secret variables for its Compose files. With only a key, the value is read from stdin,
or from a hidden prompt on a terminal. Prefer that: the shell's history and the process list show an argument.`,
		Example: `  devctl secrets set STRIPE_KEY -s prod
  devctl secrets set MAIL_USER=shop MAIL_PASSWORD="$PASSWORD"
  openssl rand -hex 32 | devctl secrets set redis-app
  devctl secrets set DIGITALOCEAN_TOKEN -s prod < token`,
		Annotations: cmdutil.Needs(cmdutil.Project),
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) <= 1 {
				return cmdutil.Exactly("KEY")(cmd, args)
			}
			if slices.ContainsFunc(args, func(arg string) bool { return !strings.Contains(arg, "=") }) {
				return cmdutil.Usagef(cmd, "write KEY=VALUE, or only one key and give the value on stdin: usage: %s", cmd.UseLine())
			}
			return nil
		},
		ValidArgsFunction: completeSecrets(sess),
		RunE:              func(cmd *cobra.Command, args []string) error { return runSecretsSet(cmd, sess, args, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func unknownKey(cmd *cobra.Command, sess *session.Session, err error) error {
	err = sess.AdviseApp(&cmdutil.UsageError{Command: cmd.CommandPath(), Err: err})
	return ops.WithNext(err, sess.Command("secrets list")+" lists the keys")
}

func runSecretsSet(cmd *cobra.Command, sess *session.Session, args []string, format output.Format) error {
	spec, err := sess.OwnSpec()
	if err != nil {
		return err
	}

	in := input{variables: map[string]string{}}
	for _, arg := range args {
		key, value, given := strings.Cut(arg, "=")
		secret, err := spec.FindSecret(key)
		if err != nil && !spec.IsVariable(key) {
			return unknownKey(cmd, sess, err)
		}
		if given && strings.Trim(value, "=") == "" { // the whole argument may be a value in base64
			return cmdutil.Usagef(cmd, "an argument has no value after its =; nothing was changed")
		}
		if !given {
			if value, err = readSecret(cmd.Context(), sess, key); err != nil {
				return err
			}
		}

		check := checkGiven
		if spec.IsVariable(key) {
			in.variables[key] = value
		} else {
			check = secret.Check
			in.own = append(in.own, stacks.SecretValue{Secret: secret, Value: value})
		}
		if message := check(value); message != "" {
			return cmdutil.Usagef(cmd, "the value of %s %s; nothing was changed", key, message)
		}
	}
	return setSecrets(cmd.Context(), sess, spec, in, format)
}

// readSecret reads a value from stdin. On a terminal it hides the input.
func readSecret(ctx context.Context, sess *session.Session, key string) (string, error) {
	if sess.Streams.InTerminal {
		return sess.Prompt().AskHidden(ctx, "Value of "+key+" (not shown): ")
	}
	data, err := session.ReadText(sess, "-")
	if err != nil {
		return "", fmt.Errorf("read the value of %s from stdin: %w", key, err)
	}
	return strings.TrimRight(string(data), "\r\n"), nil
}

func newSecretsRemoveCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "delete KEY...",
		Short: "Delete imported secrets",
		Long: `Removes secret variables, or secrets that were imported on this machine. A password that is in use stays in use
until you set another one, because the stack's state keeps it.`,
		Example:           "  devctl secrets delete DIGITALOCEAN_TOKEN -s prod",
		Annotations:       cmdutil.Needs(cmdutil.Project),
		Args:              cmdutil.AtLeastOne("KEY"),
		ValidArgsFunction: completeSecrets(sess),
		RunE:              func(cmd *cobra.Command, args []string) error { return runSecretsRemove(cmd, sess, args, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runSecretsRemove(cmd *cobra.Command, sess *session.Session, keys []string, format output.Format) error {
	ctx := cmd.Context()
	spec, err := sess.OwnSpec()
	if err != nil {
		return err
	}

	names := lists.Filter(lists.Union(keys), spec.IsVariable)
	var own []stacks.Secret
	for _, key := range lists.Without(keys, names) {
		secret, err := spec.FindSecret(key)
		if err != nil {
			return unknownKey(cmd, sess, err)
		}
		if sess.InApp() {
			return refuseOwn(key)
		}
		own = append(own, secret)
	}

	if err := removeVariables(ctx, sess, spec, names); err != nil {
		return err
	}
	for _, secret := range own {
		if err := removeOwn(ctx, sess, spec, secret); err != nil {
			return err
		}
	}
	return writeSecrets(ctx, sess, spec, format, keys...)
}

func removeOwn(ctx context.Context, sess *session.Session, spec *stacks.Spec, secret stacks.Secret) error {
	release, err := sess.HoldSecrets(spec.Stack)
	if err != nil {
		return err
	}
	defer release()
	state, err := sess.State(ctx, spec.Stack, false)
	if err != nil {
		return err
	}
	set, err := state.Secrets()
	if err != nil {
		return err
	}

	if _, found := set[secret.Config]; !found {
		sess.Say("%s was not imported for stack %s on this machine.", secret.Key, spec.Stack)
		return nil
	}
	if err := state.RemoveSecret(ctx, secret.Config); err != nil {
		return err
	}
	sess.Say("Removed %s of stack %s.", secret.Key, spec.Stack)
	return nil
}

func newSecretsExampleCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "example",
		Short: "Print secrets.example: every key, with a placeholder and a comment",
		Long: `Prints a file to fill in for "devctl secrets import". It has every secret that a stack can have on any provider,
and is the same as secrets.example in devctl's repository.`,
		Example:     "  devctl secrets example > ~/prod.secrets && chmod 600 ~/prod.secrets",
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(*cobra.Command, []string) error {
			_, err := sess.Streams.Out.Write(stacks.SecretsExample())
			return err
		},
	}
}

// completeSecrets offers the secrets of the stack as the only argument.
func completeSecrets(sess *session.Session) cobra.CompletionFunc {
	return completion.FromSpec(sess, func(spec *stacks.Spec, args []string) []string {
		if len(args) > 0 {
			return nil
		}
		return lists.Map(spec.Secrets(), func(s stacks.Secret) string { return cobra.CompletionWithDesc(s.Key, s.Doc) })
	})
}
