package clouds

import (
	"context"

	"devctl/api/facts"
	"devctl/internal/clouds/aws/awsdriver"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
	"devctl/stacks"
)

// drivers has a driver for each of stacks.Providers.
var drivers = map[string]driver.Driver{
	facts.AWS:          awsdriver.Driver,
	facts.DigitalOcean: dodriver.Driver,
	stacks.ProviderLocal: {Traits: driver.Traits{
		Rolls: true, FixedWorkers: true, WorkerVolumes: true, HostImages: true, OpenPorts: true, SpecSuffices: true,
	}},
}

// Driver returns the driver for the provider of a spec. Package localdriver adds the calls that need Docker, so that the
// users of this package do not link it.
func Driver(provider string) driver.Driver { return drivers[provider] }

// ReadStateFolder implements engine.Options.ReadFolder. On all clouds, buckets for states have the protocol of S3.
func ReadStateFolder(ctx context.Context, backend, folder string) (map[string][]byte, error) {
	return awsdriver.ReadStateFolder(ctx, backend, folder)
}

// PlanState returns the steps that create the bucket and the key for the state of a spec.
func PlanState(ctx context.Context, spec *stacks.Spec) ([]driver.Step, error) {
	return awsdriver.PlanState(ctx, spec)
}
