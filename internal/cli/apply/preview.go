package apply

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"devctl/internal/cli/output"
	"devctl/internal/cli/planview"
	"devctl/internal/cli/session"
	"devctl/internal/clouds/driver"
	"devctl/internal/engine"
	"devctl/internal/ops"
	"devctl/internal/ops/backups"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/provision"
	"devctl/stacks"
)

// Previewer returns what compares a stack with its spec, and shows that it works.
func Previewer(d *session.Session, spec *stacks.Spec, env provision.Previewable,
	opts deploy.Options) (provision.Previewer, error) {
	project, err := stacks.FindProject(d.Global.Dir)
	if err != nil {
		return provision.Previewer{}, err
	}
	imageSet, err := d.Images()
	if err != nil {
		return provision.Previewer{}, err
	}

	return provision.Previewer{
		Spec:     spec,
		Engine:   env,
		Project:  project.Name,
		Images:   imageSet,
		Services: d.ServicesWith(opts),
		Now:      d.Now,
		Say:      d.Say,

		BackupDays: backups.RetentionDays(spec),

		Account: func(ctx context.Context, token string) (driver.Account, error) {
			return d.Account(ctx, spec, cmp.Or(token, d.Getenv(d.Driver(spec.Provider).Token.Env)))
		},
		Deployment: func(ctx context.Context) deploy.Redeployment { return PreviewDeployment(ctx, d, spec, opts) },
		Step: func(compare func() (engine.Summary, error)) error {
			show := d.Display()
			defer show.Close()
			show.Start("Comparing stack " + spec.Stack + " with its spec")
			show.Wait("the engine")

			summary, err := compare()
			return session.OperationError(d, summary, nil, err)
		},
	}, nil
}

// PlanOf returns a preview as users see it.
func PlanOf(in planview.Input, preview provision.Preview) planview.Plan {
	in.Events = preview.Events
	in.Secrets = preview.Secrets
	in.Deployment = (*planview.Deployment)(&preview.Deployment)
	in.Outdated = preview.Deployment.Outdated
	in.Packages = preview.Deployment.Packages
	in.Price = preview.Price
	in.Refusals = preview.Refusals
	in.ForeignRules = preview.ForeignRules
	for _, step := range preview.Buckets() {
		in.Buckets = append(in.Buckets, fmt.Sprintf("%s %s %s", step.Action, step.What, step.Details))
	}
	return planview.New(in)
}

// PreviewDeployment returns how deploying the spec would change what the nodes run. It never fails.
func PreviewDeployment(ctx context.Context, d *session.Session, spec *stacks.Spec,
	opts deploy.Options) deploy.Redeployment {
	if d.Global.Access != "" {
		stack, err := d.Connected(d.Access.Outputs())
		if err != nil {
			return deploy.Redeployment{Unknown: err.Error()}
		}
		defer stack.API.Close()
		return d.ServicesWith(opts).RedeployServices(ctx, spec, stack)
	}

	imageSet, err := d.Images()
	if err != nil {
		return deploy.Redeployment{Unknown: err.Error()}
	}
	out, err := session.ReadOutputs(ctx, d, spec.Stack)
	if err != nil {
		return deploy.Redeployment{Unknown: fmt.Sprintf("cannot read the stack's outputs: %s", err)}
	}
	return d.ServicesWith(opts).Redeploy(ctx, spec, imageSet.Deployed(), out, d.Connected)
}

// UnknownDeploymentError returns the error of a comparison with a stack that does not say what runs on it.
func UnknownDeploymentError(d *session.Session, stack string, preview deploy.Redeployment) error {
	if preview.Incompatible != nil {
		return preview.Incompatible
	}
	err := fmt.Errorf("cannot find out what runs on stack %q: %s", stack, preview.Unknown)
	return ops.WithNext(err, d.Command("status")+" and "+d.Command("doctor")+" show more")
}

// Folded returns the plan as --verbose wants it.
func Folded(plan planview.Plan, verbose bool) planview.Plan {
	if verbose {
		return plan
	}
	return plan.Folded()
}

// PrintPlan writes the plan to stdout. command is the command that shows it again.
func PrintPlan(d *session.Session, format PreviewFormat, plan planview.Plan, command string) error {
	if format == previewMarkdown {
		_, err := io.WriteString(d.Streams.Out, plan.Markdown(d.Command(command)))
		return err
	}
	return output.Write(d.Streams.Out, output.Format(format), plan, func(w io.Writer) error {
		return output.WriteLines(w, plan.Lines(d.OutStyle()))
	})
}
