package daemon

import (
	"devctl/internal/api"
	"devctl/internal/aws/awsnode"
	"devctl/internal/clouds/facts"
	"devctl/internal/digitalocean/donode"
)

// clouds returns the cloud of this machine for each platform.
func clouds(registry string) map[api.Platform]cloud {
	return map[api.Platform]cloud{
		facts.AWS:          awsnode.New(registry),
		facts.DigitalOcean: donode.New(registry),
	}
}
