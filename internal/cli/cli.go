// Package cli is devctl's command line. Only this package handles terminals, flags and exit codes. Data goes to stdout,
// everything else to stderr. Run turns an error into one message and one exit code.
package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"devctl/internal/base/version"
	_ "devctl/internal/cli/background"
	"devctl/internal/cli/output"
	"devctl/internal/clouds/driver"
	"devctl/internal/ops"
)

// Main is Run on the process's own streams.
func Main(args []string) int {
	return Run(context.Background(), standardStreams(os.Stdin, os.Stdout, os.Stderr), args)
}

// Run runs devctl with the given arguments, without the program's name. It returns the exit code: 0 done, 1 failed, 2
// wrong usage or spec, 130 cancelled. With `--detailed-exitcode`, only changes return 2.
//
// The first SIGINT or SIGTERM cancels the command's context. The second one also cancels the hard context.
func Run(ctx context.Context, s Streams, args []string) int {
	ctx, hard, stop := interruptible(ctx)
	defer stop()
	d := realDeps(s)
	session := d.newSession(ctx)
	d.hard = driver.WithSession(hard, session)
	return run(driver.WithSession(ctx, session), d, args)
}

func run(ctx context.Context, d *deps, args []string) int {
	root := newRootCommand(d)
	root.SetArgs(append([]string{}, args...)) // nil would mean os.Args
	cmd, err := root.ExecuteContextC(ctx)
	if cmd.GroupID == groupLife && errors.Is(err, context.Canceled) {
		err = ops.WithNext(err, d.command(asTyped(cmd))+" starts again") // all of these commands can be run again at any time
	}
	d.explain(err)
	detailed, _ := cmd.Flags().GetBool("detailed-exitcode")
	detailed = detailed || slices.Contains(args, "--detailed-exitcode") || slices.Contains(args, "--detailed-exitcode=true") // parsing ends at a mistake
	if detailed && !errors.As(err, new(*exitError)) && exitCode(err) == exitUsage {
		return exitFailed // a script must not take a mistake for changes
	}
	return exitCode(err)
}

// asTyped returns a command with its arguments and its own flags.
func asTyped(cmd *cobra.Command) string {
	words := []string{cmd.Name()}
	for _, arg := range cmd.Flags().Args() {
		words = append(words, quoted(arg))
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
			words = append(words, "--"+f.Name+"="+quoted(value))
		}
	})
	return strings.Join(words, " ")
}

// globalOptions are the flags that every command takes.
type globalOptions struct {
	stack    string
	selected string // the stack without flag and environment; set by bind
	dir      string
	access   string // file from `access grant`, used instead of the stack's state
	yes      bool
	quiet    bool
	noColor  bool
}

// Groups of the commands in the help.
const (
	groupLife   = "life"
	groupLook   = "look"
	groupNodes  = "nodes"
	groupConfig = "config"
	groupOther  = "other"
)

func newRootCommand(d *deps) *cobra.Command {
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
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error { return d.bind(cmd) },
	}
	root.SetIn(d.streams.In)
	root.SetOut(d.streams.Out)
	root.SetErr(d.streams.Err)
	root.SetFlagErrorFunc(flagError)
	root.SetHelpCommand(newHelpCommand())

	flags := root.PersistentFlags()
	flags.SortFlags = false
	flags.StringVarP(&d.global.stack, "stack", "s", defaultStack, "stack to use instead of the selected one (env DEVCTL_STACK)")
	flags.StringVarP(&d.global.dir, "project-dir", "C", ".", "project folder, or a folder inside it (env DEVCTL_PROJECT_DIR)")
	flags.StringVar(&d.global.access, "access", "", "file from \"devctl access grant\", to use a stack without its state (env DEVCTL_ACCESS)")
	flags.BoolVar(&d.global.yes, "yes", false, "skip confirmation (env DEVCTL_YES)")
	flags.BoolVarP(&d.global.quiet, "quiet", "q", false, "print only data, warnings and errors (env DEVCTL_QUIET)")
	flags.BoolVar(&d.global.noColor, "no-color", false, "disable colors (env NO_COLOR)")
	mustRegister(root, "stack", completeStacks(d))
	root.Flags().BoolP("help", "h", false, "show help")
	root.Flags().Bool("version", false, "show the version of devctl")

	root.AddGroup(
		&cobra.Group{ID: groupLife, Title: "Create, change and remove:"},
		&cobra.Group{ID: groupLook, Title: "Inspect:"},
		&cobra.Group{ID: groupNodes, Title: "Use nodes and services:"},
		&cobra.Group{ID: groupConfig, Title: "Configuration:"},
		&cobra.Group{ID: groupOther, Title: "Other:"},
	)
	newGroup(root, commands(d)...)
	root.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 0 {
			return unknownCommand(cmd, args[0])
		}
		return cmd.Help()
	}
	return root
}

// commands returns devctl's commands, grouped as in the help.
func commands(d *deps) []*cobra.Command {
	grouped := []struct {
		group    string
		commands []*cobra.Command
	}{
		{groupLife, []*cobra.Command{
			newUpCommand(d), newPreviewCommand(d), newDeployCommand(d), newRollCommand(d), newScaleCommand(d), newDrainCommand(d), newOutdatedCommand(d), newRefreshCommand(d), newDestroyCommand(d),
			newBackupCommand(d), newEtcdCommand(d),
		}},
		{groupLook, []*cobra.Command{newStatusCommand(d), newOutputsCommand(d), newStackCommand(d), newDoctorCommand(d), newAccessCommand(d)}},
		{groupNodes, []*cobra.Command{newLogsCommand(d), newSSHCommand(d), newExecCommand(d), newRunCommand(d), newServiceCommand(d), newVolumeCommand(d), newRedisCommand(d)}},
		{groupConfig, []*cobra.Command{newConfigCommand(d), newSecretsCommand(d), newCACommand(d), newRenderCommand(d)}},
		{groupOther, []*cobra.Command{newVersionCommand(d), newCompletionCommand(d), newDocsCommand(d), newImagesCommand(d)}},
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
					return unknownCommand(found, name)
				}
				found = next
			}
			found.InitDefaultHelpFlag()
			return found.Help()
		},
	}
}

// bindEnvironment sets each global flag that was not given from its environment variable.
func bindEnvironment(cmd *cobra.Command, getenv func(string) string) error {
	var bad error
	cmd.Root().PersistentFlags().VisitAll(func(f *pflag.Flag) {
		name := "DEVCTL_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		value := getenv(name)
		if f.Name == "no-color" {
			// https://no-color.org: any value except an empty one.
			name, value = "NO_COLOR", strconv.FormatBool(getenv("NO_COLOR") != "")
		}
		if f.Changed || value == "" {
			return
		}
		if err := f.Value.Set(value); err != nil {
			bad = errors.Join(bad, fmt.Errorf("the environment variable %s does not take %q: use true or false", name, value))
		}
	})
	if bad != nil {
		return &usageError{command: cmd.CommandPath(), err: bad}
	}
	return nil
}

func addFormat(cmd *cobra.Command, format *output.Format) {
	*format = output.Table
	cmd.Flags().VarP(format, "output", "o", strings.Join(output.Formats(), "|"))
	mustRegister(cmd, "output", cobra.FixedCompletions(output.Formats(), cobra.ShellCompDirectiveNoFileComp))
}

// mustRegister sets the completion of a flag that the same function has just defined.
func mustRegister(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic(err) // only if the flag does not exist, which every test would find
	}
}
