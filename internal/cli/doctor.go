package cli

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"devctl/internal/cli/output"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/host"
	"devctl/stacks"
)

type doctorOptions struct {
	format output.Format
}

func newDoctorCommand(d *deps) *cobra.Command {
	var opts doctorOptions
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Find problems on this machine, in the project and in the state",
		Long: `Checks this machine (Docker, binaries, disk, memory, cgroups, capabilities), the spec, and what earlier runs left
behind. It changes nothing, and tells you how to fix problems. The exit code is 1 if a check failed, but not for
warnings.`,
		Example: `  devctl doctor
  devctl doctor -o json | jq -r '.[] | select(.verdict != "ok") | .fix'`,
		Args: exactly(),
		RunE: func(cmd *cobra.Command, _ []string) error { return runDoctor(cmd.Context(), d, opts) },
	}
	addFormat(cmd, &opts.format)
	return cmd
}

func runDoctor(ctx context.Context, d *deps, opts doctorOptions) error {
	findings, failed := []host.Finding{}, false
	for _, c := range d.checks() {
		f := c.Run(ctx)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		f.Check = c.Name
		failed = failed || f.Verdict == host.VerdictFail
		findings = append(findings, f)
	}
	err := output.Write(d.streams.Out, opts.format, findings, func(w io.Writer) error { return findingGrid(findings, d.outStyle()).Write(w) })
	if err == nil && failed {
		return &exitError{code: exitFailed}
	}
	return err
}

func findingGrid(findings []host.Finding, s output.Style) *output.Grid {
	g := output.NewGrid()
	for _, f := range findings {
		paint := map[string]func(string) string{host.VerdictOK: s.Good, host.VerdictWarn: s.Warn, host.VerdictFail: s.Bad}[f.Verdict]
		g.Row(paint(f.Verdict), f.Check, f.Detail)
		if f.Fix != "" {
			g.Row(" ", " ", "fix: "+f.Fix)
		}
	}
	return g
}

// doctor returns what checks the selected stack.
func (d *deps) doctor() host.Doctor {
	spec, mistakes := d.checkedSpec()
	return host.Doctor{
		Stack: d.global.stack, Project: d.global.dir, Spec: spec, Mistakes: mistakes, Getenv: d.getenv, Environ: d.environ, Command: d.command,
		Credentials: d.credentials, Docker: d.preflight, Supervised: d.supervised, Leftovers: d.leftovers, List: d.list, Exists: d.exists,
		Secrets: func(ctx context.Context, spec *stacks.Spec) error { return missingSecrets(ctx, d, spec) },
		Programs: func() error {
			_, err := d.images()
			return err
		},
		Services: func(spec *stacks.Spec) error {
			_, err := d.services().Load(spec, &compose.Vault{})
			return err
		},
	}
}

// preflight returns the spec of a stack that this machine is ready to change.
func preflight(ctx context.Context, d *deps) (*stacks.Spec, error) {
	doctor := d.doctor()
	return doctor.Spec, doctor.Preflight(ctx)
}
