// Package statuscmd has the commands that show how a stack is doing.
package statuscmd

import (
	"context"
	"errors"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
)

type statusOptions struct {
	format  output.Format
	watch   bool
	verbose bool
}

func NewStatusCommand(sess *session.Session) *cobra.Command {
	var opts statusOptions
	cmd := &cobra.Command{
		Use:   "status",
		Short: "Show the health of your services, databases and nodes",
		Long: `Shows your services and databases, then backups, nodes and the endpoint (virtual IP), and last any problems. A published
port is marked as closed if the firewall lets no client use it. --verbose adds devctl's own parts: each node, etcd, the
next certificate to expire, and the times to which PostgreSQL can be restored.

The first line has the verdict:

- healthy: visitors are served, and nothing is missing. A deploy may be in progress.
- degraded: they are served, but something needs attention, such as a lost node or copy, a failed backup or a
  nearly full disk.
- down: a service, a database or the endpoint does not serve.

A node has one of these states:

- ready: it sends heartbeats, and all its units work.
- degraded: a unit does not work. Its last log lines are shown.
- missing: it sends no heartbeats. It has not joined yet, hangs, or is being replaced.

A node is outdated if it runs an older machine configuration than the stack's newest.

The exit code is 0 for a healthy or degraded stack. It is 1 if the stack is down, as it is without a quorum of etcd,
or if its controllers do not respond. In JSON, missing nodes are in "missing", not in "nodes".

With --watch, a terminal is updated every 2 seconds. Other outputs get a line for each change, or a document with
-o json.`,
		Example: `  devctl status
  devctl status --watch
  devctl status -o json | jq -e '.verdict == "healthy"'
  devctl status -o json | jq -r '.nodes + .missing | .[] | select(.state != "ready") | .name'
  devctl status -o json | jq -r '.nodes[] | select(.outdated) | .name'`,
		Annotations: cmdutil.Needs(cmdutil.Controllers),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runStatus(cmd.Context(), sess, opts) },
	}
	cmdutil.AddFormat(cmd, &opts.format)
	cmd.Flags().BoolVarP(&opts.watch, "watch", "w", false, "keep updating until interrupted")
	cmd.Flags().BoolVarP(&opts.verbose, "verbose", "v", false, "also show devctl's own parts, and each of many similar problems; with --watch, also each change of a unit")
	return cmd
}

func runStatus(ctx context.Context, sess *session.Session, opts statusOptions) error {
	c, err := sess.Connect(ctx)
	if err != nil {
		return err
	}
	defer c.Close()
	if opts.watch {
		return watchStatus(ctx, sess, c, opts)
	}
	st, err := askVerdict(ctx, sess, c)
	if err != nil {
		return errors.Join(err, writeOutage(sess, opts.format, err))
	}

	if st.Incomplete != nil {
		sess.Warnf("some databases are not shown: %v", st.Incomplete)
	}
	if err := sess.Write(opts.format, st, statusLines(st, opts.verbose, sess.Now(), sess.OutStyle())...); err != nil {
		return err
	}
	if st.Verdict == api.VerdictDown {
		return &cmdutil.ExitError{Code: cmdutil.ExitFailed}
	}
	return nil
}
