package rollout

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/ops"
)

const (
	environmentPoll = 200 * time.Millisecond
	// uncheckedProbation is how long services without a health check must run until they count as working.
	uncheckedProbation = 5 * time.Second
)

// Environments lists the stack's environments.
func Environments(ctx context.Context, s ops.Stack) ([]api.EnvironmentStatus, error) {
	all, err := s.API.Environments(ctx)
	if ops.Refused(err, http.StatusNotFound) {
		err = fmt.Errorf("a main node of stack %q runs an older devctl, which has no environments", s.Name)
		return nil, ops.WithNext(err, "%s upgrades the stack, or says how", "up")
	}
	return all, err
}

// RunEnvironment deploys an environment that lasts for the given time, and waits until its services are ready.
// provide returns them with their secrets, once an earlier environment with the name is gone.
func (r Rollout) RunEnvironment(ctx context.Context, name string, life time.Duration,
	provide func() ([]api.Service, map[string]string, error)) (api.EnvironmentStatus, error) {
	r.Stack.Show.Start(fmt.Sprintf("Deploying environment %s on stack %s", name, r.Stack.Name))
	st, err := r.awaitEnvironment(ctx, name, notRemoving)
	if err != nil {
		return st, err
	}
	req := api.EnvironmentRequest{Name: name, Seconds: int(life / time.Second)}
	if req.Services, req.Secrets, err = provide(); err != nil {
		return st, err
	}
	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	if err := r.Stack.API.DeployEnvironment(limited, req); err != nil {
		return st, err
	}
	trial := newEnvironmentTrial(req.Services)
	st, err = r.awaitEnvironment(ctx, name, func(st api.EnvironmentStatus) (bool, error) { return trial.judge(st, time.Now()) })
	if err == nil {
		r.Stack.Show.Done(fmt.Sprintf("Deployed environment %s on stack %s", name, r.Stack.Name))
	}
	return st, err
}

// RemoveEnvironment removes an environment, and waits until its data is gone.
func (r Rollout) RemoveEnvironment(ctx context.Context, name string) error {
	r.Stack.Show.Start("Removing environment " + name)
	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	if err := r.Stack.API.RemoveEnvironment(limited, name); err != nil {
		return err
	}
	if _, err := r.awaitEnvironment(ctx, name, notRemoving); err != nil {
		return err
	}
	r.Stack.Show.Done("Removed environment " + name)
	return nil
}

func notRemoving(st api.EnvironmentStatus) (bool, error) {
	return st.State != api.EnvironmentRemoving, nil
}

// awaitEnvironment polls until done reports true or an error. An environment that does not exist has no state.
func (r Rollout) awaitEnvironment(ctx context.Context, name string, done func(api.EnvironmentStatus) (bool, error)) (api.EnvironmentStatus, error) {
	limited, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	var st api.EnvironmentStatus
	for {
		all, err := Environments(limited, r.Stack)
		if limited.Err() != nil && ctx.Err() == nil && st.Waiting != "" {
			err = fmt.Errorf("environment %s still waits for %s after %s; the controllers continue", name, st.Waiting, r.Timeout)
			return st, ops.WithNext(err, "%s shows more", "status")
		}
		if err != nil {
			return st, err
		}
		st = api.EnvironmentStatus{Name: name}
		if at := slices.IndexFunc(all, func(e api.EnvironmentStatus) bool { return e.Name == name }); at >= 0 {
			st = all[at]
		}
		if finished, err := done(st); finished || err != nil {
			return st, err
		}
		if st.Waiting != "" {
			r.Stack.Show.Wait(st.Waiting)
		}
		r.Stack.Pause(limited, environmentPoll)
	}
}

// environmentTrial decides whether the new version of an environment works.
type environmentTrial struct {
	probation time.Duration
	ready     time.Time            // since when, without a break
	failing   map[string]time.Time // the first failure of each service
}

func newEnvironmentTrial(services []api.Service) *environmentTrial {
	t := &environmentTrial{failing: map[string]time.Time{}}
	for _, s := range services {
		if s.Instances > 0 && s.Health == nil && s.Check == nil {
			t.probation = uncheckedProbation
		}
	}
	return t
}

// judge reports whether the environment works. It returns an error if waiting is useless.
func (t *environmentTrial) judge(st api.EnvironmentStatus, now time.Time) (bool, error) {
	switch st.State {
	case "", api.EnvironmentRemoving:
		return false, fmt.Errorf("environment %s has expired or was removed before it was ready", st.Name)
	case api.EnvironmentReady:
		if t.ready.IsZero() {
			t.ready = now
		}
		return now.Sub(t.ready) >= t.probation, nil
	}
	t.ready = time.Time{}
	f := st.Failure
	if f == nil {
		return false, nil
	}
	if t.failing[f.Service].IsZero() {
		t.failing[f.Service] = now
	}
	if now.Sub(t.failing[f.Service]) < time.Duration(f.Patience)*time.Second {
		return false, nil
	}
	log := strings.ReplaceAll(strings.TrimSpace(f.Log), "\n", "\n    ")
	err := fmt.Errorf("deploy environment %s: %s failed:\n    %s", st.Name, f.Service, log)
	return false, ops.WithNext(err, "%s shows more; correct the service and run %s again", "logs "+f.Service, "deploy --as "+st.Name)
}
