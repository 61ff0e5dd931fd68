package clouds

import (
	"devctl/internal/aws/awsdriver"
	"devctl/internal/clouds/driver"
	"devctl/internal/clouds/facts"
	"devctl/internal/digitalocean/dodriver"
)

// drivers has a driver for each of facts.Clouds.
var drivers = map[string]driver.Driver{
	facts.AWS:          awsdriver.Driver,
	facts.DigitalOcean: dodriver.Driver,
}

// Driver returns the driver for the provider of a spec. It is the zero value for a local stack.
func Driver(provider string) driver.Driver { return drivers[provider] }
