package statuscmd

import (
	"context"
	"slices"

	"github.com/spf13/cobra"

	"devctl/internal/cli/cmdutil"
	"devctl/internal/cli/output"
	"devctl/internal/cli/session"
	"devctl/internal/ops/host"
)

func NewDoctorCommand(sess *session.Session) *cobra.Command {
	var format output.Format
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Diagnose problems on this machine, in the project and in the state",
		Long: `Checks this machine (Docker, binaries, disk, memory, cgroups, capabilities), the spec, and what earlier runs left
behind. It changes nothing, and tells you how to fix problems. The exit code is 1 if a check failed, but not for
warnings.`,
		Example: `  devctl doctor
  devctl doctor -o json | jq -r '.[] | select(.verdict != "ok") | .fix'`,
		Annotations: cmdutil.Needs(cmdutil.NoStack),
		Args:        cmdutil.Exactly(),
		RunE:        func(cmd *cobra.Command, _ []string) error { return runDoctor(cmd.Context(), sess, format) },
	}
	cmdutil.AddFormat(cmd, &format)
	return cmd
}

func runDoctor(ctx context.Context, sess *session.Session, format output.Format) error {
	findings := []host.Finding{}
	for _, c := range sess.Checks() {
		f := c.Run(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		f.Check = c.Name
		findings = append(findings, f)
	}
	return report(sess, format, findings)
}

// report prints findings, and fails the command if one has failed.
func report(sess *session.Session, format output.Format, findings []host.Finding) error {
	err := output.Write(sess.Streams.Out, format, findings, findingGrid(findings, sess.OutStyle()).Write)
	if err == nil && slices.ContainsFunc(findings, func(f host.Finding) bool { return f.Verdict == host.VerdictFail }) {
		return &cmdutil.ExitError{Code: cmdutil.ExitFailed}
	}
	return err
}

func findingGrid(findings []host.Finding, s output.Style) *output.Grid {
	g := output.NewGrid()
	for _, f := range findings {
		paint := map[string]func(string) string{host.VerdictOK: s.Good, host.VerdictWarn: s.Warn, host.VerdictFail: s.Bad, host.VerdictSkip: s.Faint}[f.Verdict]
		g.Row(paint(f.Verdict), f.Check, f.Detail)
		if f.Fix != "" {
			g.Row(" ", " ", "fix: "+f.Fix)
		}
	}
	return g
}
