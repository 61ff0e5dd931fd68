package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/internal/api"
	"devctl/internal/cli/output"
	"devctl/internal/ops"
	"devctl/internal/pki"
	"devctl/stacks"
)

// accessFile is all that a user needs to use a stack.
type accessFile struct {
	Stack string `json:"stack"`
	api.Access
	Controllers []string `json:"controllers"`
	Endpoint    string   `json:"endpoint"`
	CACert      string   `json:"caCert"`
	Cert        string   `json:"cert"`
	Key         string   `json:"key"`
}

// accessible are the commands that need nothing but the controllers. "deploy" also needs the project.
var accessible = append([]string{"deploy", "status", "logs", "run", "service list", "service show", "service mark"}, accessibleForServers...)

// outputs returns the stack's outputs, as far as the file has them.
func (f accessFile) outputs() *stacks.Outputs {
	return &stacks.Outputs{Controllers: f.Controllers, CACert: f.CACert, AdminCert: f.Cert, AdminKey: f.Key, Endpoint: stacks.EndpointOutput{Address: f.Endpoint}}
}

func readAccess(file string, now time.Time) (f accessFile, err error) {
	text, err := os.ReadFile(file)
	if err != nil {
		return f, fmt.Errorf("read the file of --access: %w", err)
	}
	if err := json.Unmarshal(text, &f); err != nil || f.Stack == "" || len(f.Controllers) == 0 {
		return f, fmt.Errorf("%s is not a file from `devctl access grant`, or is damaged", file)
	}
	if !now.Before(f.Expires) {
		return f, ops.WithNext(fmt.Errorf("the access of %s to stack %s ended at %s", f.Name, f.Stack, f.Expires.Local().Format(time.DateTime)),
			"ask an admin of the stack for a new file from `devctl access grant`")
	}
	return f, nil
}

// bindAccess selects the stack that the file of --access is for.
func (d *deps) bindAccess(cmd *cobra.Command) error {
	_, command, _ := strings.Cut(cmd.CommandPath(), " ")
	if !slices.Contains(accessible, command) {
		return usagef(cmd, "--access does not work with this command, which needs the stack's project and state; it works with: %s", strings.Join(accessible, ", "))
	}
	var err error
	d.access, err = readAccess(d.global.access, d.now())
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

func runAccessGrant(ctx context.Context, d *deps, req api.AccessRequest, file string) (err error) {
	c, out, err := d.controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if file == "" {
		file = d.global.stack + "-" + req.Name + ".json"
	}
	f, err := os.OpenFile(file, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return ops.WithNext(fmt.Errorf("write the access of %s: %w", req.Name, err), "use --file to write another file")
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			err = errors.Join(err, os.Remove(file))
		}
	}()
	csr, key, err := pki.NewRequest(api.UserPrefix + req.Name)
	if err != nil {
		return err
	}
	req.CSR = csr
	granted, err := c.Grant(ctx, req)
	if err != nil {
		return err
	}
	text, err := json.MarshalIndent(accessFile{
		Stack: d.global.stack, Access: granted.Access, Controllers: out.Controllers, Endpoint: out.Endpoint.Address,
		CACert: out.CACert, Cert: granted.Certificate, Key: key,
	}, "", "  ")
	if err != nil {
		return fmt.Errorf("encode the access of %s: %w", req.Name, err)
	}
	if _, err := f.Write(append(text, '\n')); err != nil {
		return fmt.Errorf("write the access of %s: %w", req.Name, err)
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
