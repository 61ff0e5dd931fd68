package clouds

import (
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
