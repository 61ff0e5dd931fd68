package apply

import (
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

// deployment returns the deployment of a spec.
func deployment(d *session.Session, show *progress.Display, spec *stacks.Spec, timeout time.Duration,
	load func() (*images.Set, error)) (deploy.Deploy, error) {
	set, err := load()
	work := ShownRollout(d, show, spec, timeout)
	work.Provider = spec.Provider
	return deploy.Deploy{Spec: spec, Latest: d.Last(spec.Stack).Outputs, Images: set, Services: d.Services(), Rollout: work}, err
}

// ShownRollout returns a rollout that shows its progress. spec may be nil.
func ShownRollout(d *session.Session, show *progress.Display, spec *stacks.Spec, timeout time.Duration) rollout.Rollout {
	shown := view.NewRollout(show, d.ErrStyle(), spec)
	return rollout.Rollout{Timeout: timeout, Event: shown.Event, Status: shown.Status, Started: func() {}}
}

// Redeployment is deployment for a stack that is up. Its caller closes the connection to the controllers.
func Redeployment(d *session.Session, show *progress.Display, spec *stacks.Spec, out *stacks.Outputs, timeout time.Duration) (deploy.Deploy, error) {
	if !d.Verbose {
		show.HideDetails()
	}
	work, err := deployment(d, show, spec, timeout, d.DeployImages)
	if err != nil {
		return work, err
	}
	work.Outputs = out
	work.Stack, err = d.Connected(out)
	return work, err
}

// WarnOfBroken names the services that do not work after a deployment. It has not waited for them, because it has not changed them.
func WarnOfBroken(d *session.Session, st api.Status) {
	for _, s := range st.Within("").Services {
		if s.Stopped {
			d.Say("Service %s is stopped; %s starts it.", s.Name, d.Command("service start "+s.Name))
		}
		if u := s.Pending; u != nil && u.Sub == api.SubClosed {
			d.Warnf("%s, so its published port does not answer.", u.Cause)
		}
		if s.Ready < s.Instances {
			d.Warnf("service %s has %d of %d instances ready; %s shows why.", s.Name, s.Ready, s.Instances, d.Command("logs "+s.Name))
		}
	}
}
