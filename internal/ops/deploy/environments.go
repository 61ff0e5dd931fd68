package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/api/owner"
	"devctl/internal/base/lists"
	"devctl/internal/image/bundle"
	"devctl/internal/kinds/services/environments"
	"devctl/internal/ops/compose"
	"devctl/internal/ops/serviceimages"
	"devctl/internal/planner"
)

// environmentVariable has the name of the environment while its Compose files are read.
const environmentVariable = "DEVCTL_ENVIRONMENT"

// RunAs runs the spec's services once more, as an environment. An operator needs no secrets in the outputs.
func (d Deploy) RunAs(ctx context.Context, name string, life time.Duration, operator bool) (api.EnvironmentStatus, error) {
	store, err := d.Services.Images(d.Spec.NodeArchitecture())
	if err != nil {
		return api.EnvironmentStatus{}, err
	}
	defer store.Close()
	provide := func() ([]api.Service, map[string]string, error) { return d.provideAs(ctx, store, name, operator) }
	return d.RunEnvironment(ctx, name, life, provide)
}

// provideAs gives the nodes the images of an environment, and returns its services and their secrets. Tags mean the same
// images as for the stack's own services. Generated secrets differ from theirs.
func (d Deploy) provideAs(ctx context.Context, store serviceimages.Store, name string,
	operator bool) ([]api.Service, map[string]string, error) {
	now, err := d.Running(ctx, d.Stack.API.Services)
	if err != nil {
		return nil, nil, err
	}
	if err := d.Spec.CheckArchitecture(now.Deployment); err != nil {
		return nil, nil, err
	}
	d, vault := d.forEnvironment(ctx, name, operator)
	services, _, err := d.provide(ctx, store, d.Stack.API.Services, vault, func(services []api.Service) error {
		if !operator {
			return errors.Join(checkPorts(d.Spec, environments.Reduce(services), d.Outputs), sign(services, d.Spec, d.Outputs, vault))
		}
		keepArchives(now, services)
		return d.checkOperator(now, environments.Reduce(services))
	})
	d.sayLeftOut(vault)
	if err != nil {
		return nil, nil, err
	}
	return services, vault.Values, d.reviewEnvironment(ctx, name, services, now)
}

// reviewEnvironment is review for a project's services as an environment. In a new one, there is nothing to compare.
func (d Deploy) reviewEnvironment(ctx context.Context, name string, project []api.Service, now api.Assigned) error {
	if now.Deployment == nil || !slices.ContainsFunc(now.Environments, func(e api.Environment) bool { return e.Name == name }) {
		return nil
	}
	request := api.EnvironmentRequest{Name: name, Seconds: 1, Services: project}
	all, _, err := environments.List(now.Environments).With(request, time.Time{})
	if err != nil {
		return nil // the controllers refuse it, and say why
	}

	next := now
	next.Environments = all
	who := owner.Directory{Apps: now.Deployment.Apps}.Environment(name)
	changes := outline(who, planner.NewTarget(*now.Deployment, next), now)
	changes.Secrets = slices.Collect(maps.Values(d.Outputs.Secrets))
	return d.Review(ctx, changes)
}

// forEnvironment returns the deployment and the vault with which the Compose files are read for an environment.
func (d Deploy) forEnvironment(ctx context.Context, name string, operator bool) (Deploy, *compose.Vault) {
	variables := append(slices.Clip(d.Services.Environ()), environmentVariable+"="+name)
	d.Services.Environ = func() []string { return variables }
	d.Services = d.Services.withDepot(d.Spec, d.Stack)
	vault := VaultOf(d.Outputs)
	if operator {
		vault = remoteVault(ctx, d.Stack)
		d.Services.Buckets = bundle.Through(d.Stack.API, d.Services.Buckets)
	}
	vault.Environment = name
	return d, vault
}

func (d Deploy) sayLeftOut(vault *compose.Vault) {
	if len(vault.LeftOut) > 0 {
		d.Stack.Say("The environment does not run %s. To run such a task, set its x-devctl.environments to true.",
			strings.Join(vault.LeftOut, ", "))
	}
}

// PreviewAs returns what RunAs would change. It only contains the environment's services.
func (d Deploy) PreviewAs(ctx context.Context, name string, operator bool) (Redeployment, error) {
	now, err := d.Running(ctx, d.Stack.API.Services)
	if err != nil {
		return Redeployment{}, err
	}
	if now.Deployment == nil {
		return Redeployment{Obstacles: refusals(now, nil)}, nil
	}
	d, vault := d.forEnvironment(ctx, name, operator)
	services, unknowns, err := d.Services.planned(ctx, d.Spec, vault, now.Deployment)
	if err != nil {
		return Redeployment{}, err
	}
	d.sayLeftOut(vault)
	r, err := compareEnvironment(name, services, now)
	r.Unknowns = unknowns
	r.Secrets = slices.Collect(maps.Values(d.Outputs.Secrets))
	return r.lacking(vault, nil), err
}

// compareEnvironment is Compare for a project's services as an environment.
func compareEnvironment(name string, project []api.Service, now api.Assigned) (Redeployment, error) {
	gone := func(e api.Environment) bool { return e.Name == name && e.Removing } // RunAs waits for that
	existing := environments.List(slices.DeleteFunc(slices.Clone(now.Environments), gone))
	before, _ := lists.Find(existing, func(e api.Environment) bool { return e.Name == name })
	keepArchives(now.WithEnvironments(), project)
	all, after, err := existing.With(api.EnvironmentRequest{Name: name, Seconds: 1, Services: project}, time.Time{})
	if err == nil {
		err = environments.CheckServers(api.Target{StackFacts: now.StackFacts}, project)
	}
	if err != nil {
		return Redeployment{}, fmt.Errorf("preview environment %s: %w", name, err)
	}
	now.Environments = existing
	who := owner.Directory{Apps: now.Deployment.Apps}.Environment(name)
	r := compareFor(who, *now.Deployment, all, now)
	// A pull request's preview shows nothing of the stack, not even its proxies.
	belongs := func(a api.Assignment) bool { return before.Has(a.Service) || after.Has(a.Service) }
	return Redeployment{
		Owner: r.Owner, Before: lists.Filter(r.Before, belongs), After: lists.Filter(r.After, belongs),
		Operations:     lists.Filter(r.Operations, func(op planner.Operation) bool { return belongs(op.Assignment) }),
		ServicesBefore: r.ServicesBefore, ServicesAfter: r.ServicesAfter,
		Runs:      dueTasks(nil, after.Services, now), // an unchanged task runs again if it has failed
		Obstacles: r.Obstacles, Databases: r.Databases, SecretTexts: r.SecretTexts,
	}, nil
}

// tagForEnvironment adds api.EnvironmentTag to each image that the stack's own services do not run.
func tagForEnvironment(services []api.Service, sources []images.Service, own []api.Service) {
	tag := func(image *images.Service) string {
		if !slices.ContainsFunc(own, func(s api.Service) bool { return s.Image == image.Ref || s.Copies.Image == image.Ref }) {
			image.Ref += api.EnvironmentTag
		}
		return image.Ref
	}
	for i := range sources {
		services[i].Image = tag(&sources[i])
		if mounted := sources[i].Mounted; mounted != nil {
			services[i].Copies.Image = tag(mounted)
		}
	}
}
