// Package commands lists all commands and runs one. It turns an error into one message and one exit code.
package commands

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/internal/base/version"
	"devctl/internal/cli/alarmcmd"
	"devctl/internal/cli/backupcmd"
	"devctl/internal/cli/cicmd"
	"devctl/internal/cli/cloudcmd"
	"devctl/internal/cli/configcmd"
	"devctl/internal/cli/consolecmd"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/postgrescmd"
	"devctl/internal/cli/rediscmd"
	"devctl/internal/cli/secretcmd"
	"devctl/internal/cli/servicecmd"
	"devctl/internal/cli/session"
	"devctl/internal/cli/stackcmd"
	"devctl/internal/cli/statuscmd"
	"devctl/internal/cli/upcmd"
	"devctl/internal/ops"
)

func Run(ctx context.Context, d *session.Session, args []string) int {
	root := newRootCommand(d)
	root.SetArgs(append([]string{}, args...)) // nil would mean os.Args
	cmd, err := root.ExecuteContextC(ctx)
	if cmd.GroupID == groupLife && errors.Is(err, context.Canceled) {
		err = ops.WithNext(err, d.Command(asTyped(cmd))+" starts again") // all of these commands can be run again at any time
	}
	d.Explain(err)
	detailed, _ := cmd.Flags().GetBool("detailed-exitcode")
	detailed = detailed || slices.Contains(args, "--detailed-exitcode") || slices.Contains(args, "--detailed-exitcode=true") // parsing ends at a mistake
	if detailed && !errors.As(err, new(*session.ExitError)) && session.ExitCode(err) == session.ExitUsage {
		return session.ExitFailed // a script must not take a mistake for changes
	}
	return session.ExitCode(err)
}

// asTyped returns a command with its arguments and its own flags.
func asTyped(cmd *cobra.Command) string {
	words := []string{cmd.Name()}
	for _, arg := range cmd.Flags().Args() {
		words = append(words, session.Quoted(arg))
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
			words = append(words, "--"+f.Name+"="+session.Quoted(value))
		}
	})
	return strings.Join(words, " ")
}

// Groups of the commands in the help.
const (
	groupLife   = "life"
	groupLook   = "look"
	groupNodes  = "nodes"
	groupConfig = "config"
	groupOther  = "other"
)

func newRootCommand(d *session.Session) *cobra.Command {
	root := &cobra.Command{
		Use:   "devctl",
		Short: "Create a self-healing cluster for Redis and your own services from a short spec",
		Long: `devctl creates a self-healing cluster from a short YAML file. Main nodes run etcd and the controller. Workers run load
balancers with a virtual IP, and your own services. Data nodes run Redis Cluster. The default stack, local, runs on
this machine.

Data goes to stdout and everything else to stderr. The exit codes are:

- 0: done
- 1: failed
- 2: wrong usage or spec; nothing was changed. With --detailed-exitcode, this is 1, and 2 means that there are changes.
- 130: cancelled`,
		Example: `  devctl up                  # create or update the stack
  devctl status --watch      # show its state
  devctl preview             # show what up would change
  devctl destroy             # remove it`,
		Version:           version.Version,
		SilenceErrors:     true, // explain prints them
		SilenceUsage:      true,
		CompletionOptions: cobra.CompletionOptions{DisableDefaultCmd: true}, // completion.go has its own
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return d.Bind(cmd) },
	}
	root.SetIn(d.Streams.In)
	root.SetOut(d.Streams.Out)
	root.SetErr(d.Streams.Err)
	root.SetFlagErrorFunc(session.FlagError)
	root.SetHelpCommand(newHelpCommand())

	flags := root.PersistentFlags()
	flags.SortFlags = false
	flags.StringVarP(&d.Global.Stack, "stack", "s", session.DefaultStack, "stack to use instead of the selected one (env DEVCTL_STACK)")
	flags.StringVarP(&d.Global.Dir, "project-dir", "C", ".", "project folder, or a folder inside it (env DEVCTL_PROJECT_DIR)")
	flags.StringVar(&d.Global.Access, "access", "", "file from \"devctl access grant\", to use a stack without its state (env DEVCTL_ACCESS)")
	flags.BoolVar(&d.Global.Yes, "yes", false, "skip confirmation (env DEVCTL_YES)")
	flags.BoolVarP(&d.Global.Quiet, "quiet", "q", false, "print only data, warnings and errors (env DEVCTL_QUIET)")
	flags.BoolVar(&d.Global.NoColor, "no-color", false, "disable colors (env NO_COLOR)")
	session.MustRegister(root, "stack", session.CompleteStacks(d))
	root.Flags().BoolP("help", "h", false, "show help")
	root.Flags().Bool("version", false, "show the version of devctl")

	root.AddGroup(
		&cobra.Group{ID: groupLife, Title: "Create, change and remove:"},
		&cobra.Group{ID: groupLook, Title: "Inspect:"},
		&cobra.Group{ID: groupNodes, Title: "Use nodes and services:"},
		&cobra.Group{ID: groupConfig, Title: "Configuration:"},
		&cobra.Group{ID: groupOther, Title: "Other:"},
	)
	session.NewGroup(root, commands(d)...)
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return session.UnknownCommand(cmd, args[0])
		}
		return cmd.Help()
	}
	return root
}

// commands returns devctl's commands, grouped as in the help.
func commands(d *session.Session) []*cobra.Command {
	service := servicecmd.NewServiceCommand(d)
	service.AddCommand(upcmd.NewControlCommands(d)...)
	grouped := []struct {
		group    string
		commands []*cobra.Command
	}{
		{groupLife, []*cobra.Command{
			stackcmd.NewInitCommand(d), upcmd.NewEnvCommand(d),
			upcmd.NewUpCommand(d), upcmd.NewPreviewCommand(d), upcmd.NewDeployCommand(d), upcmd.NewHistoryCommand(d), upcmd.NewRollbackCommand(d),
			upcmd.NewRollCommand(d), upcmd.NewScaleCommand(d), upcmd.NewDrainCommand(d), upcmd.NewOutdatedCommand(d), upcmd.NewRefreshCommand(d), upcmd.NewDestroyCommand(d),
			backupcmd.NewBackupCommand(d), backupcmd.NewRecoverCommand(d), backupcmd.NewEtcdCommand(d),
		}},
		{groupLook, []*cobra.Command{statuscmd.NewStatusCommand(d), consolecmd.NewConsoleCommand(d), statuscmd.NewTopCommand(d),
			statuscmd.NewMetricsCommand(d), alarmcmd.NewAlarmsCommand(d),
			statuscmd.NewOutputsCommand(d), stackcmd.NewStackCommand(d), statuscmd.NewDoctorCommand(d),
			statuscmd.NewVerifyCommand(d), statuscmd.NewChaosCommand(d), secretcmd.NewAccessCommand(d)}},
		{groupNodes, []*cobra.Command{nodecmd.NewLogsCommand(d), nodecmd.NewSSHCommand(d), nodecmd.NewExecCommand(d), nodecmd.NewRunCommand(d),
			nodecmd.NewCopyCommand(d), nodecmd.NewForwardCommand(d), service, servicecmd.NewVolumeCommand(d), rediscmd.NewRedisCommand(d), postgrescmd.NewPostgresCommand(d, backupcmd.NewPostgresRestoreCommand(d))}},
		{groupConfig, []*cobra.Command{configcmd.NewConfigCommand(d), cloudcmd.NewCloudCommand(d), cicmd.NewCICommand(d),
			secretcmd.NewSecretsCommand(d), secretcmd.NewCACommand(d), upcmd.NewTrustCommand(d), configcmd.NewRenderCommand(d)}},
		{groupOther, []*cobra.Command{newVersionCommand(d), newCompletionCommand(d), newDocsCommand(d), upcmd.NewImagesCommand(d)}},
	}
	var all []*cobra.Command
	for _, g := range grouped {
		for _, cmd := range g.commands {
			cmd.GroupID = g.group
			all = append(all, cmd)
		}
	}
	return all
}

func newHelpCommand() *cobra.Command {
	return &cobra.Command{
		Use:     "help [COMMAND]",
		Short:   "Show the help of a command",
		Long:    "Shows the help of a command, as the command's --help does.",
		Example: "  devctl help up",
		GroupID: groupOther,
		RunE: func(cmd *cobra.Command, args []string) error {
			found := cmd.Root()
			for _, name := range args {
				next, _, err := found.Find([]string{name})
				if err != nil || next == found {
					return session.UnknownCommand(found, name)
				}
				found = next
			}
			found.InitDefaultHelpFlag()
			return found.Help()
		},
	}
}
