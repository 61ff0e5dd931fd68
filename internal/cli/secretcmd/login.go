package secretcmd

import (
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
)

func newAccessLinkCommand(sess *session.Session) *cobra.Command {
	var host string
	cmd := &cobra.Command{
		Use:   "link [NAME]",
		Short: "Print a link that signs a user in",
		Long: `Prints a link that signs a browser in to the services with x-devctl.auth. It works once, and for one hour. The
browser then stays signed in until the user's access ends. Send the link over a safe channel.

With --access, users print their own link. A stack with a provider (devctl:login.issuer) has no links.`,
		Example: `  devctl access link alice
  devctl access link alice --host wiki.example.com
  devctl --access local-alice.json access link`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.AtMostOne("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			req := api.LinkRequest{Name: sess.Access.Name, Host: host}
			if len(args) > 0 {
				req.Name = args[0]
			}
			if req.Name == "" {
				return cmdutil.Usagef(cmd, "NAME is missing; `%s` shows who has access", sess.Command("access list"))
			}
			c, _, err := sess.Controllers(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			link, err := c.LoginLink(cmd.Context(), req)
			if err != nil {
				return err
			}
			sess.Say("This link signs %s in. It works once, until %s.", req.Name, link.Expires.Local().Format(time.DateTime))
			_, err = fmt.Fprintln(sess.Streams.Out, link.URL)
			return err
		},
	}
	cmd.Flags().StringVar(&host, "host", "", "host to which the link leads; by default devctl:login.host, or the first one")
	return cmd
}

func newAccessLogoutCommand(sess *session.Session) *cobra.Command {
	var req api.LogoutRequest
	cmd := &cobra.Command{
		Use:   "logout [NAME]",
		Short: "Sign a user out of all browsers",
		Long: `Ends the sessions of a user at the services with x-devctl.auth, within seconds. NAME is a name from
"devctl access list", or an address at the provider. The user can sign in again, unless you also revoke the access or
the account.

--all signs out all users, and replaces the key of the cookies. Logins work again after half a minute.`,
		Example: `  devctl access logout alice@example.com
  devctl access logout --all`,
		Annotations:       cmdutil.Needs(cmdutil.Controllers),
		Args:              cmdutil.AtMostOne("NAME"),
		ValidArgsFunction: cobra.NoFileCompletions,
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 0 {
				req.Name = args[0]
			}
			if req.All == (req.Name != "") {
				return cmdutil.Usagef(cmd, "give either NAME or --all")
			}
			c, _, err := sess.Controllers(cmd.Context())
			if err != nil {
				return err
			}
			defer c.Close()
			ended, err := c.Logout(cmd.Context(), req)
			if err != nil {
				return err
			}
			sess.Say("Ended %s on stack %s.", ops.Count(ended.Sessions, "session", "sessions"), sess.Global.Stack)
			return nil
		},
	}
	cmd.Flags().BoolVar(&req.All, "all", false, "sign out all users")
	return cmd
}
