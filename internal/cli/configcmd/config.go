// Package configcmd has the commands that change variables, and that check, compare and render specs.
package configcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

func NewConfigCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "config",
		Short: "Set environment variables, and validate and compare specs",
		Long: `Sets and lists the variables of your services. It also describes the keys of a spec (stacks/Pulumi.<stack>.yaml),
validates specs and compares them. These commands change no running stack.`,
		Example: `  devctl config set LOG_LEVEL=info -s prod
  devctl config check
  devctl config diff staging prod
  devctl config schema`,
	}, newConfigSetCommand(sess), newConfigUnsetCommand(sess), newConfigListCommand(sess),
		newConfigCheckCommand(sess), newConfigDiffCommand(sess), newConfigSchemaCommand(sess))
}

func newConfigSchemaCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "schema",
		Short: "Print the JSON Schema of specs",
		Long: `Prints the JSON Schema of specs, which lets editors complete and check them. Write it to a file, and start the
spec with the line "# yaml-language-server: $schema=FILE".`,
		Example:     "  devctl config schema > stacks/schema.json",
		Annotations: cmdutil.Needs(cmdutil.NoStack),
		Args:        cmdutil.Exactly(),
		RunE: func(*cobra.Command, []string) error {
			_, err := io.WriteString(sess.Streams.Out, strings.TrimRight(string(stacks.Schema()), "\n")+"\n")
			return err
		},
	}
}

func newConfigCheckCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "check [FILE|-]",
		Short: "Validate a spec, and report all problems at once",
		Long: `Validates the spec of the stack, a file, or stdin ("-"). It reports all problems at once, each with its line, its
value and what is valid. If there are problems, the exit code is 2.

For the stack, it also checks the Compose files, and what the controllers or the cloud's firewall would refuse. It
warns of data without backups, of the example's values, and of variables that this machine lacks.

In the repository of an app, it checks the app's Compose files, and what its stack would refuse.`,
		Example: `  devctl config check
  devctl config check stacks/Pulumi.local.yaml
  sed 's/count: 3/count: 4/' stacks/Pulumi.local.yaml | devctl config check -`,
		Annotations: cmdutil.Needs(cmdutil.Project, cmdutil.PinnedVersion),
		Args:        cmdutil.AtMostOne("FILE"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return ops.Abandonable(sess.Interrupted, func() error { return runCheck(cmd.Context(), sess, args) })
		},
	}
}

func runCheck(ctx context.Context, sess *session.Session, args []string) error {
	switch {
	case len(args) > 0:
		return checkFile(sess, args[0])
	case sess.InApp():
		return checkApp(ctx, sess)
	}
	return checkStack(ctx, sess)
}

func checkStack(ctx context.Context, sess *session.Session) error {
	spec, err := sess.CheckedSpec()
	if err != nil {
		return err
	}
	if err := checkServices(sess, spec); err != nil {
		return err
	}
	sess.SayNotes(spec)
	if err := checkRefusals(ctx, sess, spec); err != nil {
		return err
	}
	return checked(sess, "the spec of stack "+spec.Stack, spec)
}

func checkFile(sess *session.Session, file string) error {
	data, err := session.ReadText(sess, file)
	if err != nil {
		return &cmdutil.UsageError{Command: "devctl config check", Err: fmt.Errorf("read spec: %w", err)}
	}
	name := file
	if file == "-" {
		name = "stdin"
	}
	spec, err := stacks.Parse(name, data, stackOf(file, sess.Global.Stack))
	if err != nil {
		return err
	}
	if file != "-" { // the files of a spec are relative to it
		if err := spec.ReadSnippets(); err != nil {
			return err
		}
	}
	project, err := stacks.FindProject(sess.Global.Dir)
	ownProgram := err == nil && project.OwnProgram // a file needs no project
	if err := provision.CheckFeasible(spec, ownProgram, sess.Command); err != nil {
		return err
	}
	if err := sess.CheckSize(spec, nil); err != nil {
		return err
	}
	if len(spec.Services) > 0 {
		sess.Global.Stack = spec.Stack
		sess.Say("This does not check its Compose files: %s does.", sess.Command("config check"))
	}
	sess.Warn(spec.OpenToAll())
	sess.Warn(spec.Risks())
	return checked(sess, name, spec)
}

// stackOf returns the stack named by a spec's file name, or else the selected stack.
func stackOf(file, stack string) string {
	name, isSpec := strings.CutPrefix(filepath.Base(file), "Pulumi.")
	if name, isYAML := strings.CutSuffix(name, ".yaml"); isSpec && isYAML && name != "" {
		return name
	}
	return stack
}

func checked(sess *session.Session, what string, spec *stacks.Spec) error {
	if sess.Global.Quiet {
		return nil
	}
	nodes := ops.Count(spec.Size(), "node", "nodes")
	_, err := fmt.Fprintf(sess.Streams.Err, "%s is valid: provider %s, %s%s\n", what, spec.Provider, nodes, endpointOf(spec))
	return err
}

// endpointOf returns what the spec says about the endpoint. A cloud chooses its address, and only Redis has its port.
func endpointOf(spec *stacks.Spec) string {
	switch host, port := cmp.Or(spec.EndpointAddress(), spec.EndpointName()), spec.EndpointPort(); {
	case host != "":
		return ", endpoint " + view.JoinPort(host, port)
	case port > 0:
		return fmt.Sprintf(", endpoint on port %d", port)
	}
	return ""
}
