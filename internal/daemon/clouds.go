package daemon

import (
	"devctl/api"
	"devctl/api/facts"
	"devctl/internal/clouds/aws/awsnode"
	"devctl/internal/clouds/digitalocean/donode"
)

// clouds returns the cloud of this machine for each platform.
func clouds(registry string) map[api.Platform]cloud {
	return map[api.Platform]cloud{
		facts.AWS:          awsnode.New(registry),
		facts.DigitalOcean: donode.New(registry),
	}
}
