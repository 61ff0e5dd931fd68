// Package servicecmd has the commands for a stack's own services and their volumes.
package servicecmd

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/suggest"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/completion"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops"
	"devctl/internal/ops/picored"
)

func NewServiceCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "service",
		Short: "List, restart, stop and start your services",
		Long: `Your services come from Compose files. "deploy" applies their changes. "logs", "exec" and "run" also take
the name of a service.`,
		Example: `  devctl service list
  devctl service show web`,
	}, newServiceListCommand(sess), newServiceShowCommand(sess), newServiceMarkCommand(sess), newServiceImportCommand(sess))
}

func newServiceListCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List your services",
		Long:  "Lists the services with the number of ready instances, or the last run, and the address for clients.",
		Example: `  devctl service list
  devctl service list -o json`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			return useStatus(cmd.Context(), sess, func(_ session.Cluster, st api.Status) error {
				return sess.WriteList(format, append([]api.ServiceStatus{}, st.Services...), view.ServiceGrid(st, sess.Now(), sess.OutStyle()), "Stack %s has no services of its own.", st.Stack)
			})
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newServiceShowCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "show SERVICE",
		Short: "Show the image, the addresses and the instances of a service",
		Long: `Shows the image of a service, how others reach it, and its problems. For each instance, it shows the node, the state,
the uptime, the number of restarts, and why it last ended. A new version, "service restart" and a reboot reset these.`,
		Example:           `  devctl service show web`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.Exactly("SERVICE"),
		ValidArgsFunction: completion.Services(sess),
		RunE: func(cmd *cobra.Command, args []string) error {
			return runServiceShow(cmd.Context(), sess, args[0], format)
		},
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func newServiceMarkCommand(sess *session.Session) *cobra.Command {
	states := []string{api.MarkUp, api.MarkDown, api.MarkAuto}
	return &cobra.Command{
		Use:   "mark SERVICE up|down|auto",
		Short: "Report a service as up or down to its watchers",
		Long: `Reports a service as up or down to its watchers, whatever its instances do. Watchers are services with the key
x-devctl.watch. For example, one can move a DNS name before you work on the service. "auto" returns to the real
state. The instances and their connections stay as they are.`,
		Example: `  devctl service mark web down
  devctl service mark web auto`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly("SERVICE", "up|down|auto"),
		ValidArgsFunction: func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
			if len(args) == 1 {
				return states, cobra.ShellCompDirectiveNoFileComp
			}
			return completion.Services(sess)(cmd, args, word)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			if !slices.Contains(states, args[1]) {
				return cmdutil.Usagef(cmd, "%q is not a state: use up, down or auto", args[1])
			}
			return withService(cmd.Context(), sess, args[0], func(c session.Cluster, _ api.Status, s api.ServiceStatus) error {
				if err := c.Mark(cmd.Context(), api.MarkRequest{Service: s.Name, State: args[1]}); err != nil {
					return err
				}
				sess.Say("Service %s is marked %s.", s.Name, args[1])
				return nil
			})
		},
	}
}

func newServiceImportCommand(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use:   "import FILE",
		Short: "Convert settings of PicoRed to a Compose file",
		Long: `Prints a Compose file with the applications in the settings of PicoRed. They are checked as before. The script runs for
the same events and with the same arguments, but only once for each event. Then add your images to the file.`,
		Example:     `  devctl service import picored.json > stacks/team.yaml`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly("FILE"),
		RunE: func(_ *cobra.Command, args []string) error {
			file, err := filepath.Abs(args[0])
			if err != nil {
				return fmt.Errorf("find the settings: %w", err)
			}
			settings, err := os.ReadFile(file)
			if err != nil {
				return fmt.Errorf("read the settings: %w", err)
			}
			text, err := picored.Convert(settings, filepath.Dir(file))
			if err != nil {
				return fmt.Errorf("convert %s: %w", args[0], err)
			}
			_, err = io.WriteString(sess.Streams.Out, text)
			return err
		},
	}
}

// useStatus calls use with the status of the stack.
func useStatus(ctx context.Context, sess *session.Session, use func(session.Cluster, api.Status) error) error {
	c, err := sess.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	st, err := session.AskStatus(ctx, sess, c)
	if err != nil {
		return err
	}
	return use(c, st)
}

// withService calls use with the status of one service.
func withService(ctx context.Context, sess *session.Session, name string, use func(session.Cluster, api.Status, api.ServiceStatus) error) error {
	name = sess.ServiceName(name)
	return useStatus(ctx, sess, func(c session.Cluster, st api.Status) error {
		var names []string
		for _, s := range st.Services {
			if s.Name == name {
				return use(c, st, s)
			}
			names = append(names, s.Name)
		}
		return ops.WithNext(fmt.Errorf("stack %q has no service %q%s", st.Stack, name, suggest.Hint(name, names)), sess.Command("service list")+" shows the services")
	})
}
