package apply

import (
	"context"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/cli/progress"
	"devctl/internal/cli/session"
	"devctl/internal/cli/view"
	"devctl/internal/ops/deploy"
	"devctl/internal/ops/rollout"
	"devctl/stacks"
)

// DeployOptions say how services are deployed to a stack that is up.
type DeployOptions struct {
	Timeout  time.Duration
	Verbose  bool // also show each event
	Services deploy.Options
}

// newDeployment returns a deployment of the spec that shows its progress.
func newDeployment(sess *session.Session, show *progress.Display, spec *stacks.Spec, imageSet *images.Set,
	reviewer *review, opts DeployOptions) deploy.Deploy {
	deployment := deploy.Deploy{
		Spec:     spec,
		Latest:   sess.Last(spec.Stack).Outputs,
		Images:   imageSet,
		Services: sess.ServicesWith(opts.Services),
		Rollout:  ShownRollout(sess, show, spec, opts.Timeout),
		Review: func(ctx context.Context, changes deploy.Redeployment) error {
			return reviewer.run(ctx, show, changes)
		},
	}
	deployment.Rollout.Provider = spec.Provider
	return deployment
}

// ShownRollout returns a rollout that shows its progress. spec may be nil.
func ShownRollout(sess *session.Session, show *progress.Display, spec *stacks.Spec,
	timeout time.Duration) rollout.Rollout {
	shown := view.NewRollout(show, sess.ErrStyle(), spec)
	services := newChanging()
	status := func(st api.Status) {
		if !show.ShowsDetails() {
			st = services.only(st)
		}
		shown.Status(st)
	}
	return rollout.Rollout{Timeout: timeout, Event: shown.Event, Status: status, Started: func() {}}
}

// Redeployment returns a deployment for a stack that is up. Its caller closes the connection to the controllers.
func Redeployment(sess *session.Session, show *progress.Display, spec *stacks.Spec, out *stacks.Outputs,
	opts DeployOptions) (deploy.Deploy, error) {
	if !opts.Verbose {
		show.HideDetails()
	}

	imageSet, err := sess.DeployImages()
	if err != nil {
		return deploy.Deploy{}, err
	}

	reviewer := &review{sess: sess, spec: spec, allowed: opts.Services.AllowDataLoss}
	deployment := newDeployment(sess, show, spec, imageSet, reviewer, opts)
	deployment.Outputs = out
	deployment.Stack, err = sess.Connected(out)
	return deployment, err
}

// WarnOfBroken names the services that do not work after a deployment. It has not waited for them,
// because it has not changed them.
func WarnOfBroken(sess *session.Session, status api.Status) {
	for _, service := range status.Within("").Services {
		if service.Stopped {
			sess.Say("Service %s is stopped; %s starts it.", service.Name, sess.Command("service start "+service.Name))
		}
		if unit := service.Pending; unit != nil && unit.Sub == api.SubClosed {
			sess.Warnf("%s, so its published port does not answer.", unit.Cause)
		}
		if service.Ready < service.Instances {
			sess.Warnf("service %s has %d of %d instances ready; %s shows why.",
				service.Name, service.Ready, service.Instances, sess.Command("logs "+service.Name))
		}
	}
}
