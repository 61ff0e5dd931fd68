package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/internal/base/suggest"
	"devctl/internal/ops"
)

// Control restarts, stops or starts services, and waits for the result. The status is empty if all of them belong to
// environments.
func (r Rollout) Control(ctx context.Context, action api.Action, names []string) (last api.Status, err error) {
	now, err := ops.Ask(ctx, r.Stack.API.Releases)
	if err != nil {
		return last, err
	}
	environments, err := r.environmentsOf(ctx, names, now)
	if err != nil {
		return last, err
	}
	r.Stack.Show.Start(fmt.Sprintf("Waiting for %s to %s", strings.Join(names, ", "), action))
	req := api.ControlRequest{Action: action, Services: names, Base: now.Deployed}
	send := func(ctx context.Context) (api.DeployResponse, error) { return r.Stack.API.Control(ctx, req) }
	if slices.ContainsFunc(names, func(name string) bool { return now.Services[name] != "" }) {
		last, _, err = r.Settle(ctx, send)
	} else {
		_, err = ops.Ask(ctx, send)
	}
	if err != nil {
		return last, err
	}
	for _, name := range environments {
		if err := r.awaitServices(ctx, name, names); err != nil {
			return last, err
		}
		r.Stack.Show.Done("Changed environment " + name)
	}
	return last, nil
}

// environmentsOf returns the environments that have some of the services. It refuses unknown services.
func (r Rollout) environmentsOf(ctx context.Context, services []string, own api.History) ([]string, error) {
	all, err := ops.Ask(ctx, r.Stack.API.Environments)
	if err != nil {
		return nil, err
	}
	var names []string
	known := slices.Sorted(maps.Keys(own.Services))
	for _, e := range all {
		known = append(known, e.Services...)
		if overlap(e.Services, services) {
			names = append(names, e.Name)
		}
	}
	for _, name := range services {
		if slices.Contains(known, name) {
			continue
		}
		err := fmt.Errorf("stack %q has no service %q%s", r.Stack.Name, name, suggest.Hint(name, known))
		apps := api.Apps{Names: own.Apps}
		if app := apps.Of(name); app != "" && !slices.ContainsFunc(known, func(other string) bool { return apps.Of(other) == app }) {
			return nil, ops.WithNext(fmt.Errorf("%s is the name of a service of app %s", name, app), "add --app "+app+" to the command")
		}
		return nil, ops.WithNext(err, "%s shows the services", "service list")
	}
	return names, nil
}

// awaitServices waits for some services of an environment. Its other services may be broken.
func (r Rollout) awaitServices(ctx context.Context, environment string, services []string) error {
	begun := time.Now()
	_, err := r.awaitEnvironment(ctx, environment, func(st api.EnvironmentStatus) (bool, error) {
		if st.Failure != nil && !slices.Contains(services, st.Failure.Service) {
			return !overlap(st.Pending, services), nil
		}
		return judgeEnvironment(st, begun)
	})
	return err
}

func overlap(a, b []string) bool {
	return slices.ContainsFunc(a, func(name string) bool { return slices.Contains(b, name) })
}
