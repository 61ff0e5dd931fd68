package deploycmd

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops/reach"
	"devctl/stacks"
)

// maintenanceTimeout is how long the proxies may take to follow.
const maintenanceTimeout = time.Minute

// NewMaintenanceCommand returns `devctl maintenance`.
func NewMaintenanceCommand(sess *session.Session) *cobra.Command {
	return cmdutil.NewGroup(&cobra.Command{
		Use:   "maintenance",
		Short: "Show visitors a maintenance page",
		Long: `Switches maintenance mode on and off, without a deploy. Your services keep running.

To update and reboot servers, use "devctl reboot".`,
		Example: `  devctl maintenance on --message "Back at 10:00 UTC"
  devctl maintenance off`,
	}, newMaintenanceOnCommand(sess), newMaintenanceOffCommand(sess))
}

func newMaintenanceOnCommand(sess *session.Session) *cobra.Command {
	var message string
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "on [HOSTNAME...]",
		Short: "Answer visitors with status 503 and a page",
		Long: `Answers all requests for your hostnames, or for the named ones, with status 503 and a page. This lasts through deploys
and reboots. Open connections and published ports keep working.

It prints links with which your team still reaches the services. They replace earlier links.`,
		Example: `  devctl maintenance on
  devctl maintenance on shop.example.com --message "Back at 10:00 UTC"`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			return withMaintenance(cmd.Context(), sess, timeout, func(m reach.Maintenance) error {
				hosts, links, err := m.On(cmd.Context(), lists.Map(args, strings.ToLower), message)
				if err != nil {
					return err
				}
				lines := []string{"Maintenance mode is on for " + strings.Join(hosts, ", ") + ".", "Your team gets in with:"}
				for _, link := range links {
					lines = append(lines, "  "+link)
				}
				return sess.Write(output.Table, nil, append(lines, "To end it: "+sess.Command("maintenance off"))...)
			})
		},
	}
	cmd.Flags().StringVar(&message, "message", "", "plain text for the page")
	cmdutil.AddTimeout(cmd, &timeout, maintenanceTimeout, "how long to wait for the proxies")
	return cmd
}

func newMaintenanceOffCommand(sess *session.Session) *cobra.Command {
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:         "off [HOSTNAME...]",
		Short:       "Let visitors reach your services again",
		Long:        "Ends maintenance mode for all of your hostnames, or for the named ones.",
		Example:     "  devctl maintenance off",
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			return withMaintenance(cmd.Context(), sess, timeout, func(m reach.Maintenance) error {
				mode, err := m.Off(cmd.Context(), lists.Map(args, strings.ToLower))
				if err != nil {
					return err
				}
				line := "Maintenance mode is off."
				if len(mode.Hosts) > 0 {
					line = "Maintenance mode is now only on for " + strings.Join(mode.Hosts, ", ") + "."
				}
				return sess.Write(output.Table, nil, line)
			})
		},
	}
	cmdutil.AddTimeout(cmd, &timeout, maintenanceTimeout, "how long to wait for the proxies")
	return cmd
}

func withMaintenance(ctx context.Context, sess *session.Session, timeout time.Duration, run func(reach.Maintenance) error) error {
	return sess.WithControllers(ctx, func(c session.Cluster, _ *stacks.Outputs) error {
		return run(reach.Maintenance{Stack: sess.Stack(c), API: c, Timeout: timeout})
	})
}
