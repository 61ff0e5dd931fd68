// Package consolecmd contains `devctl console`.
package consolecmd

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"net/http"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/session"
	"devctl/internal/console"
	"devctl/internal/ops"
)

// checkTimeout is how long the command waits for a refusal of the controllers before it starts without them.
const checkTimeout = 3 * time.Second

// NewConsoleCommand returns `devctl console`.
func NewConsoleCommand(sess *session.Session) *cobra.Command {
	var port int
	var noBrowser bool
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Open the stack's web console (dashboard) in your browser",
		Long: `Serves the console on 127.0.0.1 and opens it in your browser, until you press Ctrl-C. You have the same permissions
there as with devctl. The variable BROWSER chooses another browser.

It also prints a link that signs one browser in, and a new one when that is used. Keep these links to yourself.
For a console that your whole team can open, set devctl:console.host in the spec.`,
		Example: `  devctl console
  devctl --access prod-alice.json console
  devctl console --no-browser --port 8800   # for ssh -L 8800:127.0.0.1:8800`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if port < 0 || port > math.MaxUint16 {
				return cmdutil.Usagef(cmd, "--port does not take \"%d\": use 1 to %d", port, math.MaxUint16)
			}
			return runConsole(cmd.Context(), sess, port, !noBrowser)
		},
	}
	cmd.Flags().IntVar(&port, "port", 0, "listen on this `port` instead of a free one")
	cmd.Flags().BoolVar(&noBrowser, "no-browser", false, "only print the link")
	return cmd
}

func runConsole(ctx context.Context, sess *session.Session, port int, open bool) error {
	c, _, err := sess.Controllers(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := checkAccess(ctx, sess, c); err != nil {
		return err
	}
	l, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", port))
	if err != nil {
		return ops.WithNext(fmt.Errorf("serve the console: %w", err), "%s chooses a free port", "console")
	}
	user := console.Session{Stack: sess.Global.Stack, User: api.OwnerAdmin, Role: api.Admin}
	if sess.Global.Access != "" {
		user.User, user.Role = sess.Access.Name, sess.Access.Role
	}
	pages, origin := console.NewLocal(user, console.Relay(c)), "http://"+l.Addr().String()
	printLink := func(link string) { fmt.Fprintln(sess.Streams.Out, origin+link) }
	pages.Used = printLink
	if open {
		if err := openBrowser(sess.Getenv, origin+pages.LaunchLink()); err != nil {
			sess.Say("Cannot open a browser: %v.", err)
		}
	}
	sess.Say("The console of stack %s runs until you press Ctrl-C. Each link signs one browser in as %s:", user.Stack, user.User)
	printLink(pages.Link())

	server := &http.Server{Handler: pages, ReadHeaderTimeout: time.Minute, IdleTimeout: time.Minute}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	if err := server.Serve(l); ctx.Err() == nil {
		return fmt.Errorf("serve the console: %w", err)
	}
	return nil
}

// checkAccess fails if the controllers refuse the user. If they do not answer, the console starts anyway, and shows their return.
func checkAccess(ctx context.Context, sess *session.Session, c session.Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	_, err := c.Health(ctx)
	if errors.Is(err, context.DeadlineExceeded) {
		sess.Say("warning: the controllers do not answer, so the console waits for them")
		return nil
	}
	return err
}
