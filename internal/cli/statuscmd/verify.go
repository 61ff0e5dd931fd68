package statuscmd

import (
	"context"
	"errors"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"devctl/api"
	"devctl/internal/base/lists"
	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/nodecmd"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops"
	"devctl/internal/ops/host"
	"devctl/internal/ops/verify"
)

func NewVerifyCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	var timeout time.Duration
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Run smoke tests against a running stack, and print a report",
		Long: `Tests what a stack must do: logs, a shell, published ports, the firewall and snapshots of etcd. It runs a
container on each node, requests each host, and writes to each database server and Redis shard. It also creates a
Redis server with a volume, and tries its backup and restore. Run it from a machine that the spec admits as admin
and as client. If a load balancer is in front of your servers, it names the wrong settings there.
With devctl:logs, it sends one line to the receiver, and shows the response.

It stops nothing, and does not touch your data. Its own keys and its server start with "devctl-verify-". It
deletes them at the end, and the server also after Ctrl-C. In PostgreSQL it writes to a temporary table.
The exit code is 1 if a step failed.`,
		Example: `  devctl verify -s prod
  devctl verify -o json | jq '.[] | select(.verdict == "fail")'`,
		Annotations: cmdutil.Needs(cmdutil.State),
		Args:        cmdutil.Exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error {
			results, err := runVerify(cmd.Context(), sess, timeout)
			if err != nil {
				return err
			}
			findings := lists.Map(results, func(r verify.Result) host.Finding { return findingOf(r, sess.Command) })
			return report(sess, format, findings)
		},
	}
	cmdutil.AddFormat(cmd, &format)
	cmdutil.AddTimeout(cmd, &timeout, 3*time.Minute, "how long each step may take")
	return cmd
}

func runVerify(ctx context.Context, sess *session.Session, timeout time.Duration) ([]verify.Result, error) {
	catalog, err := sess.Backups()
	if err != nil {
		return nil, err
	}
	c, out, err := sess.Reach(ctx, catalog.Spec.Stack)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	defer sess.Display().Close()
	return verify.Trial{
		Stack: sess.Stack(c), Spec: catalog.Spec, Outputs: out, Cloud: catalog.Cloud, Backups: catalog,
		Exec: nodecmd.ExecDirectly(sess), Timeout: timeout, Hard: sess.Hard,
		Logs: func(ctx context.Context, node string) error {
			return c.Logs(ctx, api.LogsRequest{Node: node, Lines: 1}, io.Discard)
		},
	}.Run(ctx)
}

func findingOf(r verify.Result, command func(args string) string) host.Finding {
	f := host.Finding{Check: r.Step, Verdict: host.VerdictOK, Detail: r.Detail}
	if r.Skipped {
		f.Verdict = host.VerdictSkip
	}
	if r.Err != nil {
		f.Verdict, f.Detail = host.VerdictFail, strings.ReplaceAll(r.Err.Error(), "\n", "; ")
	}
	if next, ok := errors.AsType[*ops.NextError](r.Err); ok {
		f.Fix = next.Text(command)
	}
	return f
}
