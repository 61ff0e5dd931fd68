package ops

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"devctl/api"
	"devctl/internal/base/suggest"
)

// Controls is the part of the controllers' API that changes services without their Compose files.
type Controls interface {
	Control(ctx context.Context, req api.ControlRequest) (api.DeployResponse, error)
	Releases(ctx context.Context) (api.History, error)
	RollBack(ctx context.Context, req api.RollbackRequest) (api.DeployResponse, error)
}

// History returns the releases of the stack's own services.
func (s Stack) History(ctx context.Context) (api.History, error) {
	h, err := ask(ctx, s.API.Releases)
	if refusal, ok := errors.AsType[*api.Error](err); ok && refusal.Status == http.StatusNotFound {
		err = WithNext(fmt.Errorf("a main node of stack %q runs an older devctl, which does not know this command", s.Name), "%s upgrades the stack, or says how", "up")
	}
	return h, err
}

// ChooseRelease returns the release with a number. For 0, it returns the last one that differs from what is deployed.
func ChooseRelease(h api.History, number int) (api.Release, error) {
	for _, r := range slices.Backward(h.Releases) {
		if r.Number == number || number == 0 && !maps.Equal(r.Services, h.Services) {
			return r, nil
		}
	}
	err := errors.New("there is no earlier release")
	if number > 0 {
		err = fmt.Errorf("there is no release %d", number)
	}
	return api.Release{}, WithNext(err, "%s lists the releases", "history")
}

// RollBack deploys a release again, and waits until it runs. Of the spec, it only needs the stack's name.
func (d Deploy) RollBack(ctx context.Context, req api.RollbackRequest) error {
	d.Stack.Show.Start(fmt.Sprintf("Returning to release %d", req.Number))
	_, _, err := d.settle(ctx, func(ctx context.Context) (api.DeployResponse, error) { return d.Stack.API.RollBack(ctx, req) })
	return err
}

// Control restarts, stops or starts services, and waits for the result. Of the spec, it only needs the stack's name.
func (d Deploy) Control(ctx context.Context, action api.Action, names []string) (api.Status, error) {
	now, err := d.Stack.History(ctx)
	if err != nil {
		return api.Status{}, err
	}
	for _, name := range names {
		if now.Services[name] == "" {
			hint := suggest.Hint(name, slices.Sorted(maps.Keys(now.Services)))
			return api.Status{}, WithNext(fmt.Errorf("stack %q has no service %q%s", d.Stack.Name, name, hint), "%s shows the services", "service list")
		}
	}
	d.Stack.Show.Start(fmt.Sprintf("Waiting for %s to %s", strings.Join(names, ", "), action))
	req := api.ControlRequest{Action: action, Services: names, Base: now.Deployed}
	last, _, err := d.settle(ctx, func(ctx context.Context) (api.DeployResponse, error) { return d.Stack.API.Control(ctx, req) })
	return last, err
}
