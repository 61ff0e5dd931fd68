package cli

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/output"
	"devctl/internal/ops"
)

// accessible are the commands that need nothing but the controllers. "deploy" also needs the project.
var accessible = append([]string{"deploy", "status", "logs", "run", "service list", "service show", "service mark"}, accessibleForServers...)

// bindAccess selects the stack that the file of --access is for.
func (d *deps) bindAccess(cmd *cobra.Command) error {
	_, command, _ := strings.Cut(cmd.CommandPath(), " ")
	if !slices.Contains(accessible, command) {
		return usagef(cmd, "--access does not work with this command, which needs the stack's project and state; it works with: %s", strings.Join(accessible, ", "))
	}
	var err error
	d.access, err = ops.ReadAccess(d.global.access, d.now())
	d.global.stack = d.access.Stack
	return err
}

func newAccessCommand(d *deps) *cobra.Command {
	return newGroup(&cobra.Command{
		Use:   "access",
		Short: "Let other users use a stack",
		Long: `Gives users access to a stack without its state, its passphrase or any password. Each user gets a file and a role:

- viewer: sees the status and the logs.
- operator: also deploys, runs and marks your own services, and manages Redis servers on request.
- admin: may use the whole API of the controllers. To change machines, you also need the stack's project and state.

Access ends by itself. You can revoke it earlier.`,
		Example: `  devctl access grant alice --role viewer --for 8h
  devctl --access local-alice.json status
  devctl access revoke alice`,
	}, newAccessGrantCommand(d), newAccessListCommand(d), newAccessRevokeCommand(d))
}

func newAccessGrantCommand(d *deps) *cobra.Command {
	var role, file string
	var validity time.Duration
	var roles []string
	for _, r := range api.AccessRoles() {
		roles = append(roles, string(r))
	}
	cmd := &cobra.Command{
		Use:   "grant NAME",
		Short: "Write a file that lets a user use the stack",
		Long: `Writes a file that lets a user use the stack. Send it over a safe channel, because anyone with the file has the
access. If the user already has access, the old file no longer works.`,
		Example: `  devctl access grant alice
  devctl access grant bob@example.com --role operator --for 720h --file bob.json`,
		Args:              exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			return runAccessGrant(cmd.Context(), d, api.AccessRequest{Name: args[0], Role: api.AccessRole(role), Seconds: int(validity / time.Second)}, file)
		},
	}
	cmd.Flags().StringVar(&role, "role", string(api.Viewer), strings.Join(roles, "|"))
	mustRegister(cmd, "role", cobra.FixedCompletions(roles, cobra.ShellCompDirectiveNoFileComp))
	cmd.Flags().DurationVar(&validity, "for", 8*time.Hour, "how long the access lasts")
	cmd.Flags().StringVar(&file, "file", "", "file to write; by default STACK-NAME.json")
	return cmd
}

func runAccessGrant(ctx context.Context, d *deps, req api.AccessRequest, file string) error {
	c, out, err := d.controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if file == "" {
		file = d.global.stack + "-" + req.Name + ".json"
	}
	granted, err := d.stack(c).Grant(ctx, req, out, file)
	if err != nil {
		return err
	}
	d.say("Wrote %s. With it, %s has the role %s on stack %s until %s:\n  %s --access %s status", file, req.Name, req.Role, d.global.stack,
		granted.Expires.Local().Format(time.DateTime), d.program, quoted(file))
	return nil
}

func newAccessListCommand(d *deps) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List who has access",
		Long:  `Lists the users who have access to the stack, their roles, and when the access ends.`,
		Example: `  devctl access list
  devctl access list -o json`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			c, _, err := d.controllers(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			all, err := c.Access(cmd.Context())
			if err != nil {
				return err
			}
			return output.Write(d.streams.Out, format, all, func(w io.Writer) error {
				if len(all) == 0 {
					_, err := fmt.Fprintln(w, "No other user has access.")
					return err
				}
				g := output.NewGrid("NAME", "ROLE", "CREATED", "EXPIRES")
				for _, one := range all {
					g.Row(one.Name, string(one.Role), one.Created.Local().Format(time.DateTime), one.Expires.Local().Format(time.DateTime))
				}
				_, err := io.WriteString(w, strings.Join(g.Lines(), "\n")+"\n")
				return err
			})
		},
	}
	addFormat(cmd, &format)
	return cmd
}

func newAccessRevokeCommand(d *deps) *cobra.Command {
	var renew bool
	cmd := &cobra.Command{
		Use:   "revoke NAME",
		Short: "End the access of a user or a node",
		Long: `Ends the access of a user, or of a worker or data node, within seconds. This includes requests and connections that
are open.

A node that you revoke cannot join again, but its services keep running. Replace its machine, and then use --renew:
it lets the new machine join. If only a copy of the node's certificate was stolen, use --renew at once. The node gets
a new certificate by itself, and all older ones end.`,
		Example: `  devctl access revoke alice
  devctl access revoke worker-1            # somebody has taken over this machine
  devctl access revoke worker-1 --renew    # its machine is new, or only a copy of its certificate was stolen`,
		Args:              exactly("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			c, _, err := d.controllers(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			if err := c.Revoke(cmd.Context(), args[0], renew); err != nil {
				return err
			}
			if renew {
				d.say("All certificates that %s had are no longer valid. It now gets a new one by itself.", args[0])
				return nil
			}
			d.say("%s no longer has access to stack %s.", args[0], d.global.stack)
			return nil
		},
	}
	cmd.Flags().BoolVar(&renew, "renew", false, "let the machine of a node get a new certificate")
	return cmd
}
