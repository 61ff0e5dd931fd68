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
func Previewer(sess *session.Session, spec *stacks.Spec, env provision.Previewable,
	opts deploy.Options) (provision.Previewer, error) {
	project, err := stacks.FindProject(sess.Global.Dir)
	if err != nil {
		return provision.Previewer{}, err
	}
	imageSet, err := sess.Images()
	if err != nil {
		return provision.Previewer{}, err
	}

	return provision.Previewer{
		Spec:     spec,
		Engine:   env,
		Project:  project.Name,
		Images:   imageSet,
		Services: sess.ServicesWith(opts),
		Now:      sess.Now,
		Say:      sess.Say,

		BackupDays: backups.RetentionDays(spec),

		Account: func(ctx context.Context, token string) (driver.Account, error) {
			return sess.Account(ctx, spec, cmp.Or(token, sess.Getenv(sess.Driver(spec.Provider).Token.Env)))
		},
		Deployment: func(ctx context.Context) deploy.Redeployment { return PreviewDeployment(ctx, sess, spec, opts) },
		Step: func(compare func() (engine.Summary, error)) error {
			show := sess.Display()
			defer show.Close()
			show.Start("Comparing stack " + spec.Stack + " with its spec")
			show.Wait("the engine")

			summary, err := compare()
			return session.OperationError(sess, summary, nil, err)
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
func PreviewDeployment(ctx context.Context, sess *session.Session, spec *stacks.Spec,
	opts deploy.Options) deploy.Redeployment {
	if sess.Global.Access != "" {
		stack, err := sess.Connected(sess.Access.Outputs())
		if err != nil {
			return deploy.Redeployment{Unknown: err.Error()}
		}
		defer stack.API.Close()
		return sess.ServicesWith(opts).RedeployServices(ctx, spec, stack)
	}

	imageSet, err := sess.Images()
	if err != nil {
		return deploy.Redeployment{Unknown: err.Error()}
	}
	out, err := session.ReadOutputs(ctx, sess, spec.Stack)
	if err != nil {
		return deploy.Redeployment{Unknown: fmt.Sprintf("cannot read the stack's outputs: %s", err)}
	}
	return sess.ServicesWith(opts).Redeploy(ctx, spec, imageSet.Deployed(), out, sess.Connected)
}

// UnknownDeploymentError returns the error of a comparison with a stack that does not say what runs on it.
func UnknownDeploymentError(sess *session.Session, stack string, preview deploy.Redeployment) error {
	if preview.Incompatible != nil {
		return preview.Incompatible
	}
	err := fmt.Errorf("cannot find out what runs on stack %q: %s", stack, preview.Unknown)
	return ops.WithNext(err, sess.Command("status")+" and "+sess.Command("doctor")+" show more")
}

// Folded returns the plan as --verbose wants it.
func Folded(plan planview.Plan, verbose bool) planview.Plan {
	if verbose {
		return plan
	}
	return plan.Folded()
}

// PrintPlan writes the plan to stdout. command is the command that shows it again.
func PrintPlan(sess *session.Session, format PreviewFormat, plan planview.Plan, command string) error {
	if format == previewMarkdown {
		_, err := io.WriteString(sess.Streams.Out, plan.Markdown(sess.Command(command)))
		return err
	}
	return output.Write(sess.Streams.Out, output.Format(format), plan, func(w io.Writer) error {
		return output.WriteLines(w, plan.Lines(sess.OutStyle()))
	})
}
