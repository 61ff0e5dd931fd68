package deploy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/bundle"
	"devctl/internal/kinds"
	"devctl/internal/ops"
	"devctl/internal/ops/compose"
	"devctl/internal/planner"
	"devctl/stacks"
)

// RunServices is Run for an operator. It only deploys the stack's own services, and needs no secrets in the outputs.
func (d Deploy) RunServices(ctx context.Context) (last api.Status, changed bool, err error) {
	if err := checkOwn(d.Spec); err != nil {
		return last, false, err
	}
	d.Stack.Show.Start("Deploying the services of stack " + d.Spec.Stack)
	now, err := d.Running(ctx, d.Stack.API.Services)
	if err != nil {
		return last, false, err
	}
	d.Services.operator = true
	if err := d.Services.checkOwner(d.Spec, now); err != nil {
		return last, false, err
	}
	d.Services.Buckets = bundle.Through(d.Stack.API, d.Services.Buckets)
	vault := remoteVault(ctx, d.Stack)
	store, err := d.Services.Images(d.Spec.NodeArchitecture())
	if err != nil {
		return last, false, err
	}
	defer store.Close()
	services, _, err := d.provide(ctx, store, d.Stack.API.Services, vault, func(services []api.Service) error {
		keepArchives(now, services)
		return cmp.Or(d.Services.checkCheckout(d.Spec, now, services), d.checkOperator(now, services))
	})
	if err == nil {
		services, err = d.Services.withOthers(d.Spec, services, now.Deployment, vault)
	}
	if errors.Is(err, errUpload) && d.Spec.Facts().OwnBucket && ctx.Err() == nil {
		err = ops.WithNext(err, "an admin can deploy this image; once the stack is upgraded, you need no credentials for its cloud")
	}
	if err != nil {
		return last, false, err
	}
	d.warnOfNewHosts(services, append(api.Hosts(now.Deployment.Services), d.Spec.AppHosts...)) // without a deployment, there was a refusal
	d.sayRemoved(now, services)
	d.sayWaits(now, services)
	req := api.ServicesRequest{Services: services, Secrets: vault.Values, Base: now.Deployed}
	req.Project = d.Services.ProjectName
	req.Repository = string(d.Services.Checkout.Repository)
	return d.Settle(ctx, func(ctx context.Context) (api.DeployResponse, error) { return d.Stack.API.DeployServices(ctx, req) })
}

// RedeployServices is Redeploy for an operator, who only changes the stack's own services.
func (own Services) RedeployServices(ctx context.Context, spec *stacks.Spec, stack ops.Stack) Redeployment {
	if err := checkOwn(spec); err != nil {
		return Redeployment{Unknown: err.Error()}
	}
	now, err := ops.Ask(ctx, stack.API.Services)
	if err != nil {
		return Redeployment{Unknown: err.Error()}
	}
	own.operator = true
	own.Buckets = bundle.Through(stack.API, own.Buckets)
	vault := remoteVault(ctx, stack)
	services, unknowns, err := own.planned(ctx, spec, vault, now.Deployment)
	if err != nil {
		return unplanned(err)
	}
	keepArchives(now, services)
	fitOrders(ctx, stack, now, services)
	if now.Deployment == nil {
		return Redeployment{Obstacles: refusals(now, services)}
	}
	want := *now.Deployment
	want.Services = slices.Clone(services)
	for i := range services {
		services[i].Image = images.ServiceRef(services[i].Name, strings.Repeat("0", 12)) // it may get its name later
	}
	r := withinLimits(spec, want, now, unknowns).lacking(vault, nil)
	if r.Incompatible != nil {
		return r
	}
	// The controllers do not show the copies of shards to operators, so all of them seem to be new.
	r.After = slices.DeleteFunc(r.After, func(a api.Assignment) bool { return a.Shard > 0 })
	r.Operations = slices.DeleteFunc(r.Operations, func(op planner.Operation) bool { return op.Assignment.Shard > 0 })
	r.Obstacles = append(r.Obstacles, refusals(now, want.Apps.Only(spec.App, services))...)
	r.Obstacles = append(r.Obstacles, lossRefusals(now, want)...)
	r.Incompatible = cmp.Or(own.checkOwner(spec, now), own.checkCheckout(spec, now, services))
	return r
}

// remoteVault returns a vault for an operator. Only the controllers have its key.
func remoteVault(ctx context.Context, stack ops.Stack) *compose.Vault {
	return &compose.Vault{Hash: func(text string) (string, error) { return stack.API.Hash(ctx, text) }}
}

// checkOwn refuses a spec without services, because an operator can change nothing else. Deploying it would delete all services.
func checkOwn(spec *stacks.Spec) error {
	if len(spec.Services) > 0 {
		return nil
	}
	return ops.WithNext(fmt.Errorf("the spec of stack %q names no Compose files, and an operator can only deploy services", spec.Stack), "add devctl:services to the spec")
}

// keepArchives gives services the URLs of images that run already. An operator cannot create others.
func keepArchives(now api.Assigned, services []api.Service) {
	if now.Deployment == nil {
		return
	}
	for i := range services {
		s := &services[i]
		for _, other := range now.Deployment.Services {
			if other.Image == s.Image {
				s.Archive = other.Archive
			}
			if other.Copies.Image == s.Copies.Image {
				s.Copies.Archive = other.Copies.Archive
			}
		}
	}
}

// refusals returns why the controllers would refuse services from an operator.
func refusals(now api.Assigned, services []api.Service) []string {
	if now.Deployment == nil {
		return []string{"an admin must run `devctl up` first"}
	}
	return kinds.Refusals(*now.Deployment, services)
}

// checkOperator returns the refusals as an error.
func (d Deploy) checkOperator(now api.Assigned, services []api.Service) error {
	if all := refusals(now, services); len(all) > 0 {
		return fmt.Errorf("an operator cannot deploy this on stack %q:\n  %s", d.Spec.Stack, strings.Join(all, "\n  "))
	}
	return nil
}
