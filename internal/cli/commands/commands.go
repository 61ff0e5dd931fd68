// Package commands lists all commands and runs one. It turns an error into one message and one exit code.
package commands

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/internal/base/shellwords"
	"devctl/internal/base/version"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
)

// repeatable are the commands that can be run again at any time after an interruption.
var repeatable = []string{
	"init", "up", "preview", "deploy", "history", "rollback", "roll", "scale", "drain", "outdated", "refresh",
	"destroy", "recover", "reboot",
}

// serviceVerbs are commands of Docker Compose that devctl has below `service`.
var serviceVerbs = []string{"restart", "stop", "start"}

func Run(ctx context.Context, sess *session.Session, args []string) int {
	sess.Interrupted = ctx.Done()
	root := newRootCommand(sess)
	root.SetArgs(append([]string{}, args...)) // nil would mean os.Args
	cmd, err := root.ExecuteContextC(ctx)
	if cmd.Parent() == root && slices.Contains(repeatable, cmd.Name()) && errors.Is(err, context.Canceled) {
		err = ops.WithNext(err, sess.Command(asTyped(cmd))+" starts again")
	}
	if errors.Is(context.Cause(ctx), cmdutil.ErrClosedPipe) {
		if errors.As(err, new(*ops.NextError)) { // a change is unfinished; `devctl logs | head` needs no message
			sess.Explain(err)
		}
		return cmdutil.ExitClosedPipe
	}
	sess.Explain(err)
	detailed, _ := cmd.Flags().GetBool("detailed-exitcode")
	detailed = detailed || slices.Contains(args, "--detailed-exitcode") || slices.Contains(args, "--detailed-exitcode=true") // parsing ends at a mistake
	if detailed && !errors.As(err, new(*cmdutil.ExitError)) && cmdutil.ExitCode(err) == cmdutil.ExitUsage {
		return cmdutil.ExitFailed // a script must not take a mistake for changes
	}
	return cmdutil.ExitCode(err)
}

// asTyped returns a command with its arguments and its own flags.
func asTyped(cmd *cobra.Command) string {
	words := []string{cmd.Name()}
	for _, arg := range cmd.Flags().Args() {
		words = append(words, shellwords.Readable(arg))
	}
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		value := f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			value = strings.Join(list.GetSlice(), ",")
		}
		switch {
		case !f.Changed:
		case f.NoOptDefVal != "" && value == f.NoOptDefVal:
			words = append(words, "--"+f.Name)
		default:
			words = append(words, "--"+f.Name+"="+shellwords.Readable(value))
		}
	})
	return strings.Join(words, " ")
}

func newRootCommand(sess *session.Session) *cobra.Command {
	root := &cobra.Command{
		Use:   "devctl",
		Short: "Deploy a Compose file to a self-healing cluster",
		Long: `devctl deploys a Compose file to a self-healing cluster, called a stack, on this machine, your own servers, AWS or
DigitalOcean. It provisions the machines, and adds HTTPS, zero-downtime deploys, PostgreSQL and Redis with failover,
backups and alerting.

Data goes to stdout and everything else to stderr. The exit codes are:

- 0: done
- 1: failed
- 2: wrong usage or spec; nothing was changed. With --detailed-exitcode, this is 1, and 2 means that there are changes.
- 130: cancelled`,
		Example: `  devctl init        # write a stack's spec for the Compose file in this directory
  devctl up          # create the stack
  devctl deploy      # deploy a new version of your services
  devctl logs        # read their logs
  devctl docs        # read the manual`,
		Version:           version.Version,
		SilenceErrors:     true, // explain prints them
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true}, // completion.go has its own
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return sess.Bind(cmd) },
	}
	root.SetIn(sess.Streams.In)
	root.SetOut(sess.Streams.Out)
	root.SetErr(sess.Streams.Err)
	root.SetFlagErrorFunc(cmdutil.FlagError)
	root.SetHelpCommand(newHelpCommand())

	flags := root.PersistentFlags()
	flags.SortFlags = false
	flags.StringVarP(&sess.Global.Stack, "stack", "s", session.DefaultStack,
		"stack to use instead of the selected one (env DEVCTL_STACK)")
	flags.StringVarP(&sess.Global.Dir, "project-dir", "C", ".",
		"project directory, or a directory inside it (env DEVCTL_PROJECT_DIR)")
	flags.StringVar(&sess.Global.Access, "access", "",
		"file from \"devctl access grant\", to use a stack without its state (env DEVCTL_ACCESS)")
	flags.StringVar(&sess.Global.App, "app", "", "app to use, on a stack that another repository owns (env DEVCTL_APP)")
	flags.BoolVar(&sess.Global.Yes, "yes", false, "skip confirmation (env DEVCTL_YES)")
	flags.BoolVarP(&sess.Global.Quiet, "quiet", "q", false, "print only data, warnings and errors (env DEVCTL_QUIET)")
	flags.BoolVar(&sess.Global.NoColor, "no-color", false, "disable colors (env NO_COLOR)")
	cmdutil.MustRegister(root, "stack", completion.Stacks(sess))
	root.Flags().BoolP("help", "h", false, "show help")
	root.Flags().Bool("version", false, "show the version of devctl")

	addCommands(cmdutil.NewGroup(root), sess)
	addAliases(root)
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 && slices.Contains(serviceVerbs, args[0]) {
			meant := sess.Command("service " + strings.Join(args, " "))
			return cmdutil.Usagef(cmd, "unknown command %q for %q; did you mean %q?", args[0], cmd.CommandPath(), meant)
		}
		if len(args) > 0 {
			return cmdutil.UnknownCommand(cmd, args[0])
		}
		return cmd.Help()
	}
	return root
}

func newHelpCommand() *cobra.Command {
	return &cobra.Command{
		Use:         "help [COMMAND]",
		Short:       "Show the help of a command",
		Long:        "Shows the help of a command, as the command's --help does.",
		Example:     "  devctl help up",
		GroupID:     groupOther,
		Annotations: cmdutil.Needs(cmdutil.NoStack),
		RunE: func(cmd *cobra.Command, args []string) error {
			found := cmd.Root()
			for _, name := range args {
				next, _, err := found.Find([]string{name})
				if err != nil || next == found {
					return cmdutil.UnknownCommand(found, name)
				}
				found = next
			}
			found.InitDefaultHelpFlag()
			return found.Help()
		},
	}
}
