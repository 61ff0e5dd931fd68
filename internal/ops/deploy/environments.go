package deploy

import (
	"context"
	"errors"
	"slices"
	"time"

	"devctl/api"
	"devctl/images"
	"devctl/internal/image/bundle"
	"devctl/internal/kinds/services/environments"
	"devctl/internal/ops/serviceimages"
)

// environmentVariable has the name of the environment while its Compose files are read.
const environmentVariable = "DEVCTL_ENVIRONMENT"

// RunAs runs the spec's services once more, as an environment. An operator needs no secrets in the outputs.
func (d Deploy) RunAs(ctx context.Context, name string, life time.Duration, operator bool) (api.EnvironmentStatus, error) {
	store, err := d.Services.Images(d.Spec.Provider)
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
	variables := append(slices.Clip(d.Services.Environ()), environmentVariable+"="+name)
	d.Services.Environ = func() []string { return variables }
	vault := VaultOf(d.Outputs)
	if operator {
		vault = remoteVault(ctx, d.Stack)
		d.Services.Buckets = bundle.Through(d.Stack.API, d.Services.Buckets)
	}
	vault.Environment = name
	services, _, err := d.provide(ctx, store, d.Stack.API.Services, vault, func(services []api.Service) error {
		if !operator {
			return errors.Join(checkPorts(d.Spec, environments.Reduce(services), d.Outputs), sign(services, d.Spec, d.Outputs, vault))
		}
		keepArchives(now, services)
		return d.checkOperator(now, environments.Reduce(services))
	})
	return services, vault.Values, err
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
