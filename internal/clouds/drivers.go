package clouds

import (
	"devctl/api/facts"
	"devctl/internal/clouds/aws/awsdriver"
	"devctl/internal/clouds/digitalocean/dodriver"
	"devctl/internal/clouds/driver"
)

// drivers has a driver for each of facts.Clouds.
var drivers = map[string]driver.Driver{
	facts.AWS:          awsdriver.Driver,
	facts.DigitalOcean: dodriver.Driver,
}

// Driver returns the driver for the provider of a spec. It is the zero value for a local stack.
func Driver(provider string) driver.Driver { return drivers[provider] }
